"""Frontends: an address with the forwarding rules on it, one resource in the engine.

Its rules are replaced as `frontend_plan` says. Where that breaks off, the next plan goes on from what is there: each part is marked.
"""

from collections import defaultdict
from collections.abc import Sequence

from moorings_cloud.engine.errors import CloudError, ForeignResource, OutcomeUnknown, ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource, Spec
from moorings_cloud.engine.provider import ResourceType

from .api import Api, Request
from .frontend_change import ADDRESSES, RULES, FrontendChange
from .frontend_parts import observed_frontend
from .paths import Json, Mark, mark_of, path_of, plain_address
from .resources import OURS


class Frontends(ResourceType):
    """Frontends in one region. Spec: scheme, ipVersion, and what `mutable` names as far as it is asked for; held is ""."""

    mutable = frozenset({"rules", "held", "backendService", "address", "networkTier", "subnetwork", "allowGlobalAccess", "labels"})

    def __init__(self, api: Api, cluster: str, region: str) -> None:
        self._api, self._cluster, self._region = api, cluster, region
        self._doubtful: set[str] = set()
        """Frontends of which a change broke off: they are read before the next one"""

    def list(self) -> Sequence[Observed]:
        """Return those of this cluster."""
        rules: defaultdict[Mark, list[Json]] = defaultdict(list)
        for each in self._api.list_all(RULES, filter=OURS, region=self._region):
            rules[mark_of(each)].append(each)
        held = {mark_of(each): each for each in self._api.list_all(ADDRESSES, filter=OURS, region=self._region)}
        marks = {mark for mark in (*rules, *held) if mark.cluster == self._cluster and mark.resource}
        return [observed_frontend(mark, rules.get(mark, []), held.get(mark)) for mark in sorted(marks)]

    def find(self, name: str) -> Observed | None:
        """Return a frontend of this cluster. Rules of others with a name that is needed are refused when it comes to that."""
        return next((each for each in self.list() if each.name == name), None)

    def create(self, resource: Resource, token: str) -> Observed:
        """Create the rules of a frontend."""
        self._require_available(resource, ())
        change = self._change(resource.stack, resource.name, resource.spec, token)
        try:
            return change.run()
        except CloudError as error:
            if change.made:  # a part is there, so that it has to be looked for
                raise OutcomeUnknown(str(error)) from error
            raise

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Replace rules."""
        spec = self._present(observed).spec
        self._require_available(resource, [spec["held"], *(part["address"] for part in spec["parts"])])
        self._doubtful.add(resource.name)
        try:
            made = self._change(resource.stack, resource.name, resource.spec, token).run(spec["parts"], spec["held"])
        except ResourceNotFound as error:  # what the rules refer to, not the frontend
            raise CloudError(str(error)) from error
        self._doubtful.discard(resource.name)
        return made

    def delete(self, observed: Observed, token: str) -> None:
        """Delete all rules."""
        spec = self._present(observed).spec
        self._change(observed.stack, observed.name, spec, token).delete(spec["parts"], spec["held"])
        self._doubtful.discard(observed.name)

    def _require_available(self, resource: Resource, own: Sequence[str]) -> None:
        """Raise ForeignResource if a frontend asks for the address of another namespace's Service, unless it is reserved for sharing."""
        address = plain_address(resource.spec.get("address") or "")
        if not address or address in map(plain_address, own):
            return
        holders = [*self._api.list_all(ADDRESSES, region=self._region), *self._api.list_all(RULES, filter=OURS, region=self._region)]
        holders = [holder for holder in holders if _has_address(holder, address, resource.spec)]
        if any(holder.get("purpose") == "SHARED_LOADBALANCER_VIP" for holder in holders):
            return
        owners = {(mark.cluster, mark.stack.partition("/")[0]) for mark in map(mark_of, holders) if mark.cluster}
        if owners - {(self._cluster, resource.stack.partition("/")[0])}:
            raise ForeignResource(f"address {address} is used by a Service of another namespace or cluster: choose another address")

    def _change(self, stack: str, name: str, spec: Spec, token: str) -> FrontendChange:
        return FrontendChange(self._api, self._region, Mark(self._cluster, stack, name), spec, Request(token))

    def _present(self, observed: Observed) -> Observed:
        """Return a frontend as it is, should it be another one than is known. Raises ResourceNotFound."""
        if observed.name not in self._doubtful:
            return observed
        found = self.find(observed.name)
        if found is None:
            self._doubtful.discard(observed.name)
            raise ResourceNotFound(f"frontend {observed.name} is gone")
        return found


def _has_address(holder: Json, address: str, wanted: Spec) -> bool:
    """Whether a reservation or forwarding rule has an address. Internal addresses repeat in other networks."""
    same_place = wanted["scheme"] == "EXTERNAL" or path_of(holder.get("subnetwork", "")) == wanted["subnetwork"]
    return same_place and plain_address(holder.get("IPAddress") or holder.get("address") or "") == address
