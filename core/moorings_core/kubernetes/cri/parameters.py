"""Declared parameters of the container runtimes (`runtime.parameters`)."""

from moorings_core.config.parameter_types import TEXTS, shaped
from moorings_core.ports.parameters import Declaration, Parameter


@shaped(TEXTS)
def _sysctls(value: object) -> str:
    is_valid = value is None or (isinstance(value, list) and all(isinstance(name, str) for name in value))
    return "" if is_valid else f"expected a list such as [net.core.somaxconn, kernel.msg*], got {value!r}"


CRI = Declaration(
    (
        Parameter(
            "allowedUnsafeSysctls", "list of names", "sysctls that pods may set in addition to Kubernetes' safe sysctls", "", _sysctls
        ),
    ),
    meaning="containerd or CRI-O by the Container Runtime Interface",
    implementation="moorings_core.kubernetes.cri.remote_runtime",
)
