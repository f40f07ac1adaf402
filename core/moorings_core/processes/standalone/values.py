"""Applies the cluster file that the chart renders from its values.

Helm does not write the stored file itself: nodes would follow without verification, and each upgrade would undo `moorings swap`.
A section is swapped only if its values differ from those that were applied last, whose digest an annotation keeps.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress

import yaml

from moorings_core.client.resources import CONFIG_MAPS, SERVICE_CIDRS
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.validation import added_errors, validate
from moorings_core.kubernetes.api.config_passwords import write_passwords
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict, MooringsError, NotFound
from moorings_core.ports.objects import annotations_of, resource_version_of, uid_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import Spec
from moorings_core.swaps.choice import Section

from .node import UNINSTALLING

SWITCHES = {"network": "cni", "services": "proxy"}
"""The ports that can be swapped, and the chart's switch for each"""
APPLIED = "moorings.dev/applied-"
DIGEST_VERSION = "v1"
"""A release that computes digests differently has to compare with this version's, or an upgrade would undo `moorings swap`"""


async def completed(client: Client, text: str, stored: str = "") -> str:
    """Return a valid cluster file, with the cluster's Service ranges where the values name none. Raises MooringsError."""
    tree = yaml.safe_load(text)
    services = tree.setdefault("services", {})
    if not services.get("CIDRs"):
        try:
            services["CIDRs"] = (await client.get(SERVICE_CIDRS, "kubernetes"))["spec"]["cidrs"]
        except NotFound:
            raise MooringsError("this cluster has no ServiceCIDR objects: set the value services.CIDRs to its Service range") from None
    text = yaml.safe_dump(tree, sort_keys=False)
    validate(text, "the chart's values", is_on_server=False, is_in_use=bool(stored) and not added_errors(stored, text))
    return text


async def store_first(client: Client, text: str) -> None:
    """Store the cluster file unless there is one. Raises MooringsError."""
    config_map = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    if (config_map.get("data") or {}).get(FILE):
        return
    text = await completed(client, text)
    shown, passwords = extract_passwords(text)
    if passwords:
        await write_passwords(client, passwords)
    annotations = {APPLIED + port: _digest(uid_of(config_map), Section(port).read(text).to_json()) for port in SWITCHES}
    metadata = {"resourceVersion": resource_version_of(config_map), "annotations": annotations}
    with suppress(Conflict):  # the controller and the hook both try
        await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": metadata, "data": {FILE: shown}})


async def apply(client: Client, text: str, ports: Collection[str], swap: Callable[[Spec], Awaitable[object]]) -> None:
    """Store what no swap changes, then swap each of the ports whose values have changed. Raises MooringsError."""
    await store_first(client, text)
    config_map = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    text = await completed(client, text, config_map["data"][FILE])
    for port in SWITCHES.keys() - set(ports):
        if (backend := Section(port).read(config_map["data"][FILE]).backend) not in EXTERNAL_NAMES:
            switch = f"{SWITCHES[port]}.enabled"
            raise MooringsError(f"{switch} is false, but nodes still use {backend}: set it to true and {port}.backend to external first")
    await _store_fixed_settings(client, text, uid_of(config_map))
    for port in ports:
        choice = Section(port).read(text)
        digest = _digest(uid_of(config_map), choice.to_json())
        if annotations_of(config_map).get(APPLIED + port) != digest:
            await swap(Spec(port=port, backend=choice.backend, parameters=choice.parameters, settings=choice.settings, replace=True))
            await stored_file.annotate(client, {APPLIED + port: digest})


async def _store_fixed_settings(client: Client, text: str, salt: str) -> None:
    shown, passwords = extract_passwords(text)
    swapped = {key for port in SWITCHES for key in Section(port).split_passwords(Section(port).read(text))[1]}
    fixed = {key: password for key, password in passwords.items() if key not in swapped}
    if fixed:
        await write_passwords(client, fixed)

    def with_stored_choices(stored: str) -> str:
        result = shown
        for section in map(Section, SWITCHES):
            result = section.write(result, section.read(stored))
        return result

    # Nodes watch only the ConfigMap, so it has to change with a password, too.
    await stored_file.edit_file(client, with_stored_choices, {UNINSTALLING: None, f"{APPLIED}passwords": _digest(salt, fixed)})


def _digest(salt: str, values: object) -> str:
    """The values may have passwords, and more users read the ConfigMap than the Secret, so the function is a slow one."""
    digest = hashlib.scrypt(json.dumps(values, sort_keys=True).encode(), salt=salt.encode(), n=1 << 14, r=8, p=1, dklen=12)
    return f"{DIGEST_VERSION}:{digest.hex()}"
