"""One change of a frontend: the calls of its plan."""

from collections.abc import Sequence

from moorings_cloud.engine.errors import (
    ForeignResource,
    InvalidConfiguration,
    QuotaExceeded,
    ResourceExists,
    ResourceInUse,
    ResourceNotFound,
)
from moorings_cloud.engine.model import Observed, Spec
from moorings_core.base.log import get_logger

from .api import Api, Request
from .frontend_parts import frontend, new_reservation, new_rule, part_of
from .frontend_plan import Change, Part, plan, rule_name
from .paths import Json, Mark, mark_of, plain_address
from .ports import EVERYTHING

log = get_logger(__name__)
RULES = "forwarding_rules"
ADDRESSES = "addresses"


class FrontendChange:
    """made: whether anything was made by now."""

    def __init__(self, api: Api, region: str, mark: Mark, wanted: Spec, request: Request) -> None:
        self._api, self._region, self._mark, self._wanted, self._request = api, region, mark, wanted, request
        self._parts: dict[str, Part] = {}
        self._address, self._holds = "", False
        self.made = False

    def run(self, parts: Sequence[Part] = (), held: str = "") -> Observed:
        """Carry out the plan and return what there is then. Raises CloudError."""
        self._parts, self._holds = {part["name"]: part for part in parts}, bool(held)
        self._address, changes = plan(self._wanted, parts, held)
        for change in changes:
            self._do(change)
        return frontend(self._mark, self._wanted, list(self._parts.values()))

    def delete(self, parts: Sequence[Part], held: str) -> None:
        """Delete all rules, and the reservation that a change has left."""
        for part in parts:
            self._remove(RULES, forwarding_rule=part["name"])
        if held:
            self._remove(ADDRESSES, address=self._mark.resource)

    def _do(self, change: Change) -> None:
        match change.verb:
            case "hold":
                self._hold()
            case "stand in":
                self._stand_in()
            case "insert":
                self._insert(change.rule)
            case "delete":
                self._drop(str(change.part.get("name") or self._name(change.rule)))
            case "release":
                self._release()
            case "access":
                self._set_access(str(change.part["name"]))
            case "labels":
                self._set_labels(str(change.part["name"]))

    def _name(self, rule: str) -> str:
        return rule_name(self._mark.resource, rule, self._address, self._wanted)

    def _hold(self) -> None:
        """Reserve the address, or a new one. One that the user has reserved needs nothing."""
        body = {"name": self._mark.resource, "description": self._mark.description} | new_reservation(self._wanted, self._address)
        try:
            self._api.write(ADDRESSES, "insert", self._request, region=self._region, address_resource=body)
            self.made = self._holds = True
        except (ResourceExists, ResourceInUse, InvalidConfiguration):
            if not self._is_reserved():
                raise
        if not self._address:
            found = self._api.get(ADDRESSES, region=self._region, address=self._mark.resource)
            self._address = str((found or {}).get("address") or "")

    def _is_reserved(self) -> bool:
        """Whether there is a reservation already: one that a change has left, or the user's."""
        found = self._api.list_all(ADDRESSES, region=self._region)
        self._holds = any(mark_of(each) == self._mark for each in found)
        wanted = plain_address(self._address)
        return any(plain_address(each.get("address", "")) == wanted for each in found) if wanted else self._holds

    def _release(self) -> None:
        if self._holds:
            self._remove(ADDRESSES, address=self._mark.resource)
            self._holds = False

    def _stand_in(self) -> None:
        """Make the rule that serves meanwhile. Without it the address is silent for some seconds, which is no reason to give up."""
        try:
            self._insert(EVERYTHING)
        except (InvalidConfiguration, ResourceInUse, QuotaExceeded) as error:
            log.info("no forwarding rule can stand in", frontend=self._mark.resource, error=str(error))

    def _insert(self, rule: str) -> None:
        name = self._name(rule)
        body = {"name": name, "description": self._mark.description} | new_rule(rule, self._wanted, self._address)
        try:
            self._api.write(RULES, "insert", self._request, region=self._region, forwarding_rule_resource=body)
        except ResourceExists:
            body = self._own(name)
        self.made = True
        if not body.get("IPAddress"):
            body = self._get(name)
            self._address = str(body["IPAddress"])
        self._parts[name] = part_of(body)
        if "labels" in self._wanted and self._parts[name]["labels"] != self._wanted["labels"]:
            self._set_labels(name)

    def _own(self, name: str) -> Json:
        """Return a rule that was there already. Raises ForeignResource."""
        found = self._get(name)
        if mark_of(found) != self._mark:
            raise ForeignResource(f"forwarding rule {name} was not created by this cluster: it is left as it is; rename or delete it")
        return found

    def _get(self, name: str) -> Json:
        found = self._api.get(RULES, region=self._region, forwarding_rule=name)
        if found is None:
            raise ResourceNotFound(f"forwarding rule {name} is gone")
        return found

    def _drop(self, name: str) -> None:
        if name in self._parts:
            self._remove(RULES, forwarding_rule=name)
            del self._parts[name]

    def _remove(self, service: str, **named: str) -> None:
        try:
            self._api.write(service, "delete", self._request, region=self._region, **named)
        except ResourceNotFound:
            pass  # deleted by hand, or by a call whose answer was lost

    def _set_access(self, name: str) -> None:
        body = {"allowGlobalAccess": self._wanted["allowGlobalAccess"]}
        self._api.write(RULES, "patch", self._request, region=self._region, forwarding_rule=name, forwarding_rule_resource=body)
        self._parts[name] = {**self._parts[name], **body}

    def _set_labels(self, name: str) -> None:
        """Set the labels, which a new rule can't be given."""
        labels = dict(self._wanted["labels"])
        body = {"labels": labels, "labelFingerprint": self._get(name).get("labelFingerprint", "")}
        self._api.write(RULES, "set_labels", self._request, region=self._region, resource=name, region_set_labels_request_resource=body)
        self._parts[name] = {**self._parts[name], "labels": labels}
