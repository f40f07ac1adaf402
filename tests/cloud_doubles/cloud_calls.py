"""What requests to AWS and Compute Engine ask for, and how these say that they can't: the part of the fault proxy that knows clouds."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from urllib.parse import parse_qsl, unquote_plus

SERVICES = {"2016-11-15": "ec2", "2015-12-01": "elbv2", "2012-06-01": "elb", "2011-06-15": "sts", "2010-05-08": "iam"}
"""By the version that a form of AWS' query protocol names"""
READS = re.compile(
    r"\w+\.(Describe|Get|List|Search)\w*|gce\..*\.(get|list|aggregatedList|wait|getHealth|listInstances|getSerialPortOutput|getIamPolicy)"
)
CREATES = re.compile(r"\w+\.(Create(?!Tags|Route$|Listener$)\w+|RunInstances|AllocateAddress)|gce\..*\.insert")
"""What makes a resource that needs an owner mark: a route of AWS can't have one, and a listener goes with its load balancer"""
SCOPE = r"(?:(?P<scope>global|aggregated|zones/[^/]+|regions/[^/]+)/)?"
PATH = re.compile(rf".*/projects/[^/]+/{SCOPE}(?P<collection>\w+)(?:/(?P<name>[^/]+))?(?:/(?P<verb>\w+))?$")
VERBS = {"GET": "get", "DELETE": "delete", "PATCH": "patch", "PUT": "update", "POST": "insert"}
ID = re.compile(r"\b(?:vol|sg|snap|i|eni|rtb)-[0-9a-f]{17}\b|arn:aws:elasticloadbalancing:[\w:/-]+")
MISSING = {
    "vol": "InvalidVolume.NotFound", "sg": "InvalidGroup.NotFound", "snap": "InvalidSnapshot.NotFound", "i": "InvalidInstanceID.NotFound",
    "eni": "InvalidNetworkInterfaceID.NotFound", "rtb": "InvalidRouteTableID.NotFound", "loadbalancer": "LoadBalancerNotFound",
    "targetgroup": "TargetGroupNotFound", "listener": "ListenerNotFound",
}  # fmt: skip
FULL = {
    "ec2.CreateVolume": "VolumeLimitExceeded", "ec2.AttachVolume": "AttachmentLimitExceeded", "ec2.CreateRoute": "RouteLimitExceeded",
    "ec2.CreateSecurityGroup": "SecurityGroupLimitExceeded", "ec2.AuthorizeSecurityGroupIngress": "RulesPerSecurityGroupLimitExceeded",
    "ec2.CreateSnapshot": "SnapshotLimitExceeded", "elbv2.CreateLoadBalancer": "TooManyLoadBalancers",
    "elbv2.CreateTargetGroup": "TooManyTargetGroups", "elbv2.CreateListener": "TooManyListeners", "elbv2.RegisterTargets": "TooManyTargets",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request."""

    method: str
    path: str
    headers: dict[str, str]
    body: bytes = b""

    @property
    def text(self) -> str:
        """The body, readable: forms are decoded."""
        return unquote_plus(self.body.decode(errors="replace"))


@dataclass(frozen=True, slots=True)
class Answer:
    """An HTTP response."""

    status: int
    body: bytes
    headers: tuple[tuple[str, str], ...] = (("Content-Type", "text/xml"),)


def without(request: Request, names: Sequence[str]) -> Request:
    """Return a request whose filters match none of these."""
    body = request.body
    for name in names:
        body = body.replace(name.encode(), b"none")
    return replace(request, body=body)


def operation_of(request: Request) -> str:
    """Return what a request asks for: "ec2.DescribeVolumes", "elbv2.CreateListener", "gce.forwardingRules.insert"."""
    if target := next((value for name, value in request.headers.items() if name.lower() == "x-amz-target"), ""):
        return target.partition("_")[0]
    path = request.path.partition("?")[0]
    if custom := re.fullmatch(r"/v1/(?:.*/)?(\w+)/[^/]+:(\w+)", path):
        return f"gce.{custom[1]}.{custom[2]}"
    if re.fullmatch(r".*/projects/[^/]+", path):
        return "gce.projects.get"
    if found := PATH.match(path):
        verb = found["verb"] or VERBS.get(request.method, request.method)
        if verb == "get" and not found["name"]:
            verb = "aggregatedList" if found["scope"] == "aggregated" else "list"
        return f"gce.{found['collection']}.{verb}"
    form = dict(parse_qsl(request.body.decode(errors="replace")))
    service = SERVICES.get(form.get("Version", ""), "aws")
    return f"{service}.{form['Action']}" if "Action" in form else f"{request.method} {path}"


def is_read(operation: str) -> bool:
    """Whether an operation changes nothing."""
    return READS.fullmatch(operation) is not None or operation.startswith(("GET ", "sts."))


def throttled(operation: str) -> Answer:
    """Return the answer to one call too many in a time."""
    if operation.startswith("gce."):
        return google_error(403, "rateLimitExceeded", "Rate Limit Exceeded")
    code = "RequestLimitExceeded" if operation.startswith("ec2.") else "Throttling"
    return aws_error(operation, code, "Request limit exceeded.", 503 if operation.startswith("ec2.") else 400)


def quota_reached(operation: str) -> Answer:
    """Return the answer to one resource too many."""
    if operation.startswith("gce."):
        return google_error(403, "quotaExceeded", f"Quota exceeded by {operation}")
    return aws_error(operation, FULL.get(operation, "LimitExceeded"), f"The limit is reached by {operation}")


def not_found(operation: str, resource: str) -> Answer:
    """Return the answer to a read of something that AWS does not know yet."""
    kind = resource.split(":")[5].partition("/")[0] if resource.startswith("arn:") else resource.partition("-")[0]
    return aws_error(operation, MISSING[kind], f"{resource} does not exist")


def aws_error(operation: str, code: str, message: str, status: int = 400) -> Answer:
    """Return an error in the XML of a service."""
    error = f"<Code>{code}</Code><Message>{message}</Message>"
    if operation.startswith("ec2."):
        text = f"<Response><Errors><Error>{error}</Error></Errors><RequestID>fault</RequestID></Response>"
    else:
        text = f"<ErrorResponse><Error><Type>Sender</Type>{error}</Error><RequestId>fault</RequestId></ErrorResponse>"
    return Answer(status, text.encode())


def google_error(status: int, reason: str, message: str) -> Answer:
    """Return an error in Google's JSON."""
    error = {"code": status, "message": message, "errors": [{"domain": "usageLimits", "reason": reason, "message": message}]}
    return Answer(status, json.dumps({"error": error}).encode(), (("Content-Type", "application/json"),))


def html_error() -> Answer:
    """Return what load balancers before an API answer when it is ill: no client can parse it."""
    return Answer(500, b"<!DOCTYPE html><html><title>Error 500</title><p>That's an error.</html>", (("Content-Type", "text/html"),))


def one_a_page(request: Request, operation: str) -> Request:
    """Return a request for a list with one item a page."""
    if operation.startswith("gce."):
        lists = operation.endswith((".list", ".aggregatedList"))
        path = re.sub(r"([?&])maxResults=\d+&?", r"\1", request.path)
        return replace(request, path=f"{path}{'&' if '?' in path else '?'}maxResults=1") if lists else request
    if not is_read(operation) or re.search(r"(Id|Arn|Name)s?(\.member)?\.\d+=", request.text):
        return request  # what is named comes at once
    name = "MaxResults" if operation.startswith("ec2.") else "PageSize"
    body = re.sub(rb"&(MaxResults|PageSize)=\d+", b"", request.body)
    return replace(request, body=body + f"&{name}=1".encode())


def still_running(answer: Answer) -> Answer:
    """Return the answer with Compute Engine's operation in it not yet done."""
    try:
        found = json.loads(answer.body)
    except ValueError:
        return answer
    if not isinstance(found, dict) or found.get("kind") != "compute#operation":
        return answer
    kept = {key: value for key, value in found.items() if key not in ("endTime", "error", "httpErrorStatusCode", "httpErrorMessage")}
    return replace(answer, body=json.dumps({**kept, "status": "RUNNING", "progress": 50}).encode())
