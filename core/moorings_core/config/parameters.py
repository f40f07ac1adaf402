"""Parameters of backends in a cluster file, checked against what each backend declares (see `ports.parameters`).

Transports share `network.parameters`, since a cluster may be swapped from one to another: a name that any of them has is right.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from moorings_core.ports.cluster import ClusterConfig, NetworkConfig
from moorings_core.ports.parameters import Capability, Declaration, Parameter
from moorings_core.suggestions import nearest

from .backends import BrokenBackend, installed, registered

SHARED = ("network",)


class Use(NamedTuple):
    """A backend that a cluster file chooses. path: where its parameters stand in the file."""

    port: str
    backend: str
    path: str
    parameters: Mapping[str, Any]
    is_first: bool = True
    """Whether no entry before it chooses the same backend"""


class Problem(NamedTuple):
    """An error or warning at a path of the file, for example "network.podCIDRs[0]"."""

    path: str
    text: str


def uses(config: ClusterConfig) -> Sequence[Use]:
    """Return the backends that a configuration chooses, in the order of the file."""
    names = [storage.backend for storage in config.storage]
    storage = [
        Use("storage", each.backend, f"storage[{i}].parameters", each.parameters, each.backend not in names[:i])
        for i, each in enumerate(config.storage)
    ]
    return [
        Use("store", config.server.store.backend, "server.store.parameters", config.server.store.parameters),
        Use("network", config.network.backend, "network.parameters", config.network.parameters),
        Use("proxy", config.services.backend, "services.parameters", config.services.parameters),
        Use("dns", config.services.dns.backend, "services.dns.parameters", {}),
        *storage,
        Use("cloud", config.cloud.backend, "cloud.parameters", config.cloud.parameters),
        Use("gateway", config.gateway.backend, "gateway.parameters", config.gateway.parameters),
        Use("runtime", config.runtime.backend, "runtime.parameters", config.runtime.parameters),
        *(Use("addon", addon.backend, f"addons[{i}].parameters", addon.parameters) for i, addon in enumerate(config.addons)),
    ]


def declaration(port: str, backend: str) -> Declaration | None:
    """Return what a backend declares, None where it declares nothing. Raises BrokenBackend."""
    group = f"{port}.parameters"
    return registered(group, backend) if backend in installed(group) else None


def capabilities(port: str, backend: str, parameters: Mapping[str, Any]) -> frozenset[Capability] | None:
    """Return what a backend offers with these parameters; None if it does not say, or is not installed here. Raises BrokenBackend."""
    declared = declaration(port, backend)
    if declared is None or declared.capabilities is None:
        return None
    return frozenset(declared.capabilities(parameters))


def is_routed_outside(network: NetworkConfig) -> bool:
    """Whether a pod network needs the cloud's routes to the nodes' pod ranges. Raises BrokenBackend."""
    declared = declaration("network", network.backend)
    return declared is not None and bool(network.parameters.get(declared.routed_outside_if))


def declarations(port: str) -> Mapping[str, Declaration | None]:
    """Return what each installed backend of a port declares; None where that is nothing, or can't be imported."""
    found: dict[str, Declaration | None] = {}
    for name in sorted(installed(port)):
        try:
            found[name] = declaration(port, name)
        except BrokenBackend:  # reported where somebody chooses it
            found[name] = None
    return found


def problems(use: Use) -> Iterator[Problem]:
    """Validate the parameters of a backend; those of one that declares nothing are not checked."""
    try:
        own = declaration(use.port, use.backend)
    except BrokenBackend as error:
        yield Problem(f"{use.path.rpartition('.')[0]}.backend", str(error))
        return
    if own is None:
        return
    known = _known(use, own)
    open_ = use.port in SHARED and None in declarations(use.port).values()
    for name, value in use.parameters.items():
        if name in known:
            check = known[name].check
            if check and (wrong := check(value)):
                yield Problem(f"{use.path}.{name}", wrong)
        elif not open_ or nearest(str(name), list(known)):
            yield Problem(f"{use.path}.{name}", _unknown(use, str(name), list(known)))
    for parameter in own.parameters:
        needed = parameter.required and (use.is_first or not parameter.shared)
        if needed and parameter.name not in use.parameters:
            yield Problem(f"{use.path}.{parameter.name}", f"is missing, and {use.backend} needs it: {parameter.meaning}")
        switch = parameter.secret.only_if if parameter.secret else ""
        if switch and parameter.name in use.parameters and not _is_given(switch, use.parameters):
            yield Problem(f"{use.path}.{parameter.name}", f"has no effect alone: add {switch}: true, or remove it")


def ignored(config: ClusterConfig) -> Iterator[Problem]:
    """Yield parameters that have no effect on nodes: those that a backend's first entry in `storage` sets otherwise."""
    first: dict[str, int] = {}
    for i, storage in enumerate(config.storage):
        chief = first.setdefault(storage.backend, i)
        own = declaration("storage", storage.backend)
        for parameter in own.parameters if own and chief != i else ():
            given, name = storage.parameters, parameter.name
            if parameter.shared and name in given and given[name] != config.storage[chief].parameters.get(name):
                text = f"all classes of {storage.backend} share it: write it in storage[{chief}], or choose another backend"
                yield Problem(f"storage[{i}].parameters.{name}", text)


def _is_given(name: str, parameters: Mapping[str, Any]) -> bool:
    """Whether an entry of `storage` has a parameter, itself or in its StorageClass."""
    of_class = parameters.get("class")
    return name in parameters or (isinstance(of_class, Mapping) and name in of_class)


def _known(use: Use, own: Declaration) -> Mapping[str, Parameter]:
    every = [own]
    if use.port in SHARED:
        every = [*filter(None, declarations(use.port).values()), own]
    return {parameter.name: parameter for each in every for parameter in each.parameters}


def _unknown(use: Use, name: str, known: Sequence[str]) -> str:
    if not known:
        return f"no such parameter; {use.backend} takes none"
    near = nearest(name, known)
    return f"no such parameter; did you mean {near!r}?" if near else f"no such parameter; {use.backend} takes {', '.join(sorted(known))}"
