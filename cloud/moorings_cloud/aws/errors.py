"""AWS' error codes, by what is to be done about them.

Sources: the lists of errors in the API references of EC2, IAM and Elastic Load Balancing (version 2015-12-01).
"""

from collections.abc import Iterator
from contextlib import contextmanager

from moorings_cloud.engine.errors import (
    AccessDenied,
    CloudError,
    InvalidConfiguration,
    NoCapacity,
    OutcomeUnknown,
    QuotaExceeded,
    ResourceExists,
    ResourceInUse,
    ResourceNotFound,
    Throttled,
)
from moorings_core.ports.provisioning import ACCOUNT_RESTRICTED

_CODES: dict[type[CloudError], str] = {
    Throttled: (
        "Throttling ThrottlingException ThrottledException RequestThrottled RequestThrottledException RequestLimitExceeded"
        " TooManyRequestsException SlowDown BandwidthLimitExceeded EC2ThrottledException PriorRequestNotComplete ConcurrentModification"
    ),
    ResourceNotFound: (
        "LoadBalancerNotFound TargetGroupNotFound ListenerNotFound InvalidGroup.NotFound InvalidGroupId.NotFound"
        " InvalidSecurityGroupID.NotFound InvalidRoute.NotFound InvalidRouteTableID.NotFound InvalidInstanceID.NotFound"
        " InvalidPermission.NotFound InvalidNetworkInterfaceID.NotFound InvalidVolume.NotFound InvalidSnapshot.NotFound"
        " InvalidAttachment.NotFound InvalidInstanceID.Malformed InvalidVolumeID.Malformed InvalidSnapshotID.Malformed"
        " InvalidVpcID.NotFound InvalidSubnetID.NotFound InvalidInternetGatewayID.NotFound InvalidAllocationID.NotFound"
        " InvalidAssociationID.NotFound InvalidGatewayID.NotFound Gateway.NotAttached NoSuchEntity NoSuchBucket"
    ),
    ResourceExists: (
        "DuplicateLoadBalancerName DuplicateTargetGroupName DuplicateListener InvalidGroup.Duplicate InvalidPermission.Duplicate"
        " RouteAlreadyExists IdempotentParameterMismatch InvalidSubnet.Conflict EntityAlreadyExists"
    ),
    ResourceInUse: (
        "ResourceInUse DependencyViolation TargetGroupAssociationLimit InvalidGroup.InUse VolumeInUse InvalidSnapshot.InUse IncorrectState"
        " InvalidIPAddress.InUse DeleteConflict"
    ),
    NoCapacity: (
        "InsufficientVolumeCapacity InsufficientInstanceCapacity InsufficientCapacity InsufficientFreeAddressesInSubnet"
        " UnfulfillableCapacity SpotMaxPriceTooLow IncorrectSpotRequestState"
    ),
    InvalidConfiguration: "UnknownParameter UnknownVolumeType",
    QuotaExceeded: (
        "TooManyLoadBalancers TooManyTargetGroups TooManyListeners TooManyTargets TooManyRegistrationsForTargetId TooManyCertificates"
        " TooManyTags TooManyActions TooManyUniqueTargetGroupsPerLoadBalancer MaxSpotInstanceCountExceeded TooManyBuckets"
    ),
    AccessDenied: (
        "AccessDenied AccessDeniedException UnauthorizedOperation AuthFailure Blocked InvalidClientTokenId SignatureDoesNotMatch"
        " ExpiredToken ExpiredTokenException RequestExpired OptInRequired UnrecognizedClientException MissingAuthenticationToken"
        " IncompleteSignature NotAuthorized AuthFailure.ServiceLinkedRoleCreationNotPermitted"
    ),
    OutcomeUnknown: "InternalError InternalFailure ServiceUnavailable ServiceUnavailableException Unavailable RequestTimeout",
}
_CODES[CloudError] = "InvalidSecurityGroup OperationNotPermitted"
"""Tried again: a group that was just made may not be known everywhere yet; those that users name were looked up before"""
_TYPES = {code: kind for kind, codes in _CODES.items() for code in codes.split()}
_RESTRICTIONS = {
    "PendingVerification": "wait for AWS' email that it is verified for this region, which can take four hours, then try again",
    "does not support creating load balancers": "ask AWS Support to allow load balancers",
}
"""What new accounts have to do, by code or message. Known from users' reports only, such as openshift/installer#1709"""


def translate(code: str, text: str, status: int = 400) -> CloudError:
    """Return the error for what AWS has answered. status: of HTTP; it decides where the body says nothing, as pages of proxies do."""
    for symptom, advice in _RESTRICTIONS.items():
        if symptom == code or symptom in text:
            return AccessDenied(f"{ACCOUNT_RESTRICTED}: {advice} ({code})")
    kind = _TYPES.get(code) or _TYPES.get(code.removesuffix("Exception"))
    if kind is None and status >= 500:
        kind = OutcomeUnknown
    if kind is None and code.endswith("LimitExceeded"):
        kind = QuotaExceeded
    if kind is None:
        refused = code.startswith(("Invalid", "Validation", "Unsupported", "Incompatible", "Malformed", "Missing")) or code.endswith(
            "NotFound"
        )
        kind = InvalidConfiguration if refused else CloudError
    reason = first_line(text).partition(" Encoded authorization failure message")[0]
    return kind(f"{reason or 'no reason given'} ({code})")


def first_line(text: str) -> str:
    """Return the first line of what AWS or its client says.

    Those after it are the request whose signature was refused, with the session token in its headers, or an answer that can't be read.
    """
    return text.strip().partition("\n")[0]


@contextmanager
def completing(name: str) -> Iterator[None]:
    """Surround the calls after the one that has made a resource. What fails there is told as ResourceExists.

    So the engine looks at what was made, knows that it has to be deleted some day, and changes it: that tells the error itself.
    """
    try:
        yield
    except OutcomeUnknown:
        raise
    except CloudError as error:
        raise ResourceExists(f"{name} was created, but not completed: {error}") from error
