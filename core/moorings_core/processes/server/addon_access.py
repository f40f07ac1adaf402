"""Access rights of addons. Beside the API server each has a user of its own; on nodes they use the agent's credentials.

ClusterRoles with the rules that an addon declares are reconciled when a server starts: those of addons that are no longer in the cluster
file are deleted. The gateway's follow the stored cluster file, also at each swap.
"""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from moorings_core.base.log import get_logger
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES
from moorings_core.config import ConfigError, load_text
from moorings_core.config.addons import Addon, with_own_user
from moorings_core.config.parameters import declaration
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.client import Client, ClientOptions, Create, Delete, Update, Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.objects import Object, Resource, name_of, uid_of
from moorings_core.ports.parameters import Declaration
from moorings_core.swaps.stored_file import read_file

log = get_logger(__name__)
LABEL = "moorings.dev/addon"
RBAC = "rbac.authorization.k8s.io"
Named = Mapping[tuple[Resource, str], Object]
"""Objects by resource and name"""


def user_of(addon: str) -> str:
    """Return the name of the user that an addon's component beside the API server is."""
    return f"moorings:addon:{addon}"


@dataclass(frozen=True, slots=True)
class AddonTokens:
    """Bearer tokens of the addons' users, by addon; only this process knows them."""

    tokens: Mapping[str, str]

    @classmethod
    def create(cls, config: ClusterConfig) -> AddonTokens:
        """Return new tokens. The gateway always has one, as a swap may bring it; until then its user has no rights."""
        return cls({name: secrets.token_urlsafe(32) for name in ("gateway", *(addon.name for addon in config.addons))})

    @property
    def users(self) -> dict[str, User]:
        """The users by token."""
        return {token: User(user_of(addon), ("system:authenticated",)) for addon, token in self.tokens.items()}

    def client(self, addon: str, server: Credentials) -> HttpClient:
        """Return the client of an addon's user. server: how to reach the API."""
        user = Credentials(server.server, server.ca, token=self.tokens[addon], server_name=server.server_name)
        return HttpClient(user, options=ClientOptions(f"moorings-addon-{addon}"))


async def reconcile_access(client: Client, config: ClusterConfig) -> None:
    """Create, update and delete the ClusterRoles of addons and their bindings."""
    with suppress(NotFound, ConfigError):
        config = replace(config, gateway=load_text(await read_file(client)).gateway)
    stored: dict[tuple[Resource, str], Object] = {}
    for resource in (CLUSTER_ROLES, CLUSTER_ROLE_BINDINGS):
        found = await client.list(resource, labels=LABEL)
        stored |= {(resource, name_of(obj)): obj for obj in found.items}
    writes = plan_access(wanted_access(with_own_user(config)), stored)
    for write, result in zip(writes, await client.commit(writes), strict=True):
        if isinstance(result, ApiError):  # another server that has started may have been faster
            log.warning("updating the access rights of addons failed", write=type(write).__name__, error=str(result))


def wanted_access(addons: Sequence[Addon]) -> Named:
    """Return the roles and bindings that addons declare."""
    return {(resource, name_of(obj)): obj for addon in addons for resource, obj in _access(addon, _declared(addon))}


def plan_access(wanted: Named, stored: Named) -> list[Write]:
    """Return the writes that lead from the stored roles and bindings to the wanted ones. Pure."""
    writes: list[Write] = [
        Delete(resource, "", name, uid_of(obj)) for (resource, name), obj in stored.items() if (resource, name) not in wanted
    ]
    for place, obj in wanted.items():
        if place not in stored:
            writes.append(Create(place[0], obj))
        elif stored[place].get("rules") != obj.get("rules"):
            writes.append(Update(place[0], {**stored[place], "rules": obj["rules"]}))
    return writes


def _declared(addon: Addon) -> Declaration:
    try:
        return declaration(addon.port, addon.backend) or Declaration()
    except MooringsError as error:
        log.warning("reading an addon's declaration failed, it gets no access rights", addon=addon.name, error=str(error))
        return Declaration()


def _access(addon: Addon, declared: Declaration) -> Iterator[tuple[Resource, Object]]:
    user = user_of(addon.name)
    for name, rules, kind, subject in (
        (user, declared.server_rules, "User", user),
        (f"{user}:nodes", declared.node_rules, "Group", "system:nodes"),
    ):
        if rules:
            metadata = {"name": name, "labels": {LABEL: addon.name}}
            about = {"apiVersion": f"{RBAC}/v1", "metadata": metadata}
            yield CLUSTER_ROLES, {**about, "kind": "ClusterRole", "rules": [dict(rule) for rule in rules]}
            reference = {"apiGroup": RBAC, "kind": "ClusterRole", "name": name}
            subjects = [{"apiGroup": RBAC, "kind": kind, "name": subject}]
            yield CLUSTER_ROLE_BINDINGS, {**about, "kind": "ClusterRoleBinding", "roleRef": reference, "subjects": subjects}
