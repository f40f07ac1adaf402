"""Who may change which part of a ResourceClaim's status: the subresources `binding` and `driver`, which exist only in roles.

Source: AuthorizedForBinding and AuthorizedForDeviceStatus of upstream's pkg/registry/resource/utils.go.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from moorings_core.base.scheme.field_errors import FieldError, Path, forbidden
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.access.attributes import Attributes, forbidden_request
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.rbac import ACCOUNT
from moorings_core.ports.objects import Object, Resource, status_of

STATUS = ("resource.k8s.io", "resourceclaims", "status")
NODE_NAME = "authentication.kubernetes.io/node-name"


@dataclass(frozen=True, slots=True)
class ClaimStatusGuard:
    """The guard of a request that writes a claim's status."""

    access: UnionAuthorizer
    asked: Attributes

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Raise Invalid if the user lacks the permission for a part that changes."""
        status, before = (status_of(each or {}) for each in (new, old))
        if errors := [*self._binding(status, before), *(self._devices(status, before) if status.get("allocation") is not None else ())]:
            raise to_invalid(resource, self.asked.name, errors)

    def _binding(self, status: Object, before: Object) -> Iterator[FieldError]:
        changed = status.get("allocation") != before.get("allocation") or (status.get("reservedFor") or []) != (
            before.get("reservedFor") or []
        )
        if changed and (why := self._refusal(replace(self.asked, subresource="binding", namespace="", name=""))):
            needed = f'resource="resourceclaims/binding", verb="{self.asked.verb}" permission: {why}'
            yield forbidden(Path("status") / "allocation", f"changing status.allocation or status.reservedFor requires {needed}")

    def _devices(self, status: Object, before: Object) -> Iterator[FieldError]:
        places = ["associated-node", "arbitrary-node"] if self._is_on_node(status["allocation"]) else ["arbitrary-node"]
        verbs = [f"{place}:{self.asked.verb}" for place in places]
        for driver in _changed_drivers(status, before):
            refusals = [self._refusal(replace(self.asked, verb=verb, subresource="driver", name=driver)) for verb in verbs]
            if all(refusals):
                needed = f'resource="resourceclaims/driver", verb="[{" ".join(verbs)}]" permission: {refusals[0]}'
                yield forbidden(Path("status") / "devices", f"changing status.devices requires {needed}")

    def _is_on_node(self, allocation: Object) -> bool:
        """Whether the user is the service account of a pod on the one node that the allocation names."""
        nodes = list(self.asked.user.extra.get(NODE_NAME, ()))
        terms = (allocation.get("nodeSelector") or {}).get("nodeSelectorTerms") or []
        named = [{"key": "metadata.name", "operator": "In", "values": nodes}]
        is_only_there = len(terms) == 1 and not terms[0].get("matchExpressions") and terms[0].get("matchFields") == named
        return self.asked.user.name.startswith(ACCOUNT) and len(nodes) == 1 and is_only_there

    def _refusal(self, asked: Attributes) -> str:
        decision = self.access.decide(asked)
        return "" if decision.allowed else str(forbidden_request(asked, decision.reason))


def _changed_drivers(status: Object, before: Object) -> list[str]:
    """Return the drivers whose entries are added, changed or removed."""
    now, then = _entries(status), _entries(before)
    return sorted({key[0] for key in now.keys() | then.keys() if now.get(key) != then.get(key)})


def _entries(status: Object) -> dict[tuple[str, ...], Object]:
    return {tuple(each.get(field) or "" for field in ("driver", "pool", "device", "shareID")): each for each in status.get("devices") or ()}
