"""What an organization's policies refuse of new instances.

Source: "Organization policy constraints" in Resource Manager's docs; status, reason and wording from compute-image-tools#1834.
"""

from collections.abc import Callable, Collection

from .documents import Json
from .errors import GceError


def _has_external_address(instance: Json) -> bool:
    return any(port.get("accessConfigs") for port in instance["networkInterfaces"])


def _disables_os_login(instance: Json) -> bool:
    return any((item["key"], item["value"].lower()) == ("enable-oslogin", "false") for item in instance["metadata"].get("items", ()))


VIOLATIONS: dict[str, Callable[[Json], bool]] = {
    "compute.requireShieldedVm": lambda instance: not instance.get("shieldedInstanceConfig", {}).get("enableSecureBoot"),
    "compute.vmCanIpForward": lambda instance: bool(instance["canIpForward"]),
    "compute.vmExternalIpAccess": _has_external_address,
    "compute.requireOsLogin": _disables_os_login,
}


def check_constraints(enforced: Collection[str], project: str, instance: Json) -> None:
    """Raise GceError for the first of the enforced constraints that an instance violates."""
    for name in sorted(enforced):
        if VIOLATIONS[name](instance):
            raise GceError(412, "conditionNotMet", f"Constraint constraints/{name} violated for project projects/{project}.")
