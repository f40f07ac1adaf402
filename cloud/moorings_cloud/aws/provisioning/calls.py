"""What the provisioner's calls have in common. Source: the EC2 Developer Guide, "Eventual consistency in the Amazon EC2 API"."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from moorings_cloud.aws.client import Api
from moorings_cloud.engine.errors import AccessDenied, CloudError, ResourceNotFound
from moorings_cloud.engine.infrastructure import RETRY
from moorings_core.base.polling import Attempts
from moorings_core.ports.cluster import ClusterConfig

T = TypeVar("T")
SPREAD_SECONDS = 180.0
"""Changes in IAM, and the start of a Spot instance, have taken two minutes: hashicorp/terraform-provider-aws#838 and #3072"""
TOO_EARLY = ("Invalid IAM Instance Profile", "has no associated IAM Roles", "The pending")
"""Parts of messages whose error codes also stand for mistakes"""
POLICY_ADVICE = "`moorings cloud permissions aws --role creator` prints the policy that you need"


def api_of(config: ClusterConfig) -> Api:
    """Return AWS in the file's region."""
    return Api(str(config.cloud.parameters.get("region") or ""), str(config.cloud.parameters.get("endpoint") or ""))


def has_code(error: CloudError, *codes: str) -> bool:
    """Whether AWS has answered with one of these error codes."""
    return any(str(error).endswith(f"({code})") for code in codes)


def is_unknown_yet(error: CloudError) -> bool:
    """Whether a call has named something that may be too new to be known everywhere."""
    return isinstance(error, ResourceNotFound) or any(text in str(error) for text in TOO_EARLY)


def patiently(call: Callable[[], T], passes: Callable[[CloudError], bool] = is_unknown_yet) -> T:
    """Make a call, and again for up to SPREAD_SECONDS while its error is one that passes. Raises CloudError."""
    for _ in Attempts(SPREAD_SECONDS, RETRY):
        try:
            return call()
        except CloudError as error:
            if not passes(error):
                raise
            last_error = error
    raise last_error


@contextmanager
def advising() -> Iterator[None]:
    """Say what to do about a missing permission, also where the engine has wrapped the error. Works as a decorator."""
    try:
        yield
    except CloudError as error:
        if "not authorized" not in str(error) or "moorings cloud permissions" in str(error):
            raise
        raise AccessDenied(f"{error}. {POLICY_ADVICE}") from None
