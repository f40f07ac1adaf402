"""What moto's S3 lacks: the callers' policies, and a saved state. Buckets are addressed by path.

Sources: the Service Authorization Reference for S3; the IAM User Guide, "Policy evaluation logic": within one account, either the
caller's policy or the bucket's may allow a call.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any
from xml.sax.saxutils import escape

from moto.core.exceptions import ServiceException
from werkzeug import Request, Response

from .account import ACCOUNT, Account
from .admission import policies_of, require
from .policy import Access

CREDENTIAL = re.compile(r"Credential=([^/]+)/\d+/[^/]+/s3/")
ON_BUCKETS = {"GET": "ListBucket", "HEAD": "ListBucket", "PUT": "CreateBucket", "DELETE": "DeleteBucket", "POST": "DeleteObject"}
ON_OBJECTS = {"GET": "GetObject", "HEAD": "GetObject", "PUT": "PutObject", "DELETE": "DeleteObject", "POST": "PutObject"}
PARTS = ("acl", "policy", "tagging", "versioning")


def access_key(request: Request) -> str:
    """Return the key with which a request to S3 is signed, "" for any other request."""
    match = CREDENTIAL.search(request.headers.get("Authorization", ""))
    return match[1] if match else ""


def refusal(double: Account, request: Request) -> Response | None:
    """Return the answer to a call that is not allowed."""
    key = access_key(request)
    bucket = request.path.split("/")[1]
    policies = [*(policies_of(double, key) or ()), *_granted(double, bucket, key)]
    try:
        for action in _actions(request):
            require(double, key, policies, Access(f"s3:{action}", f"arn:aws:s3:::{request.path.strip('/')}"), "AccessDenied")
    except ServiceException as error:
        return Response(f"<Error><Code>AccessDenied</Code><Message>{escape(error.message)}</Message></Error>", 403)
    return None


def dump(double: Account) -> list[Any]:
    """Return the buckets as plain values."""
    return [
        (name, bucket.region_name, bucket.policy, {key: bucket.keys[key].value for key in bucket.keys})
        for name, bucket in double.s3.buckets.items()
    ]


def restore(double: Account, buckets: list[Any]) -> None:
    """Replace the buckets."""
    double.s3.reset()
    for name, region, policy, objects in buckets:
        double.s3.create_bucket(name, region).policy = policy
        for key, content in objects.items():
            double.s3.put_object(name, key, content)


def _actions(request: Request) -> Iterator[str]:
    bucket, _, name = request.path.strip("/").partition("/")
    if not bucket:
        yield "ListAllMyBuckets"
    elif name:
        action = ON_OBJECTS[request.method]
        yield f"{action}Version" if "versionId" in request.args else action
    elif "versions" in request.args:
        yield "ListBucketVersions"
    elif part := next((part for part in PARTS if part in request.args), ""):
        yield f"{request.method.title()}Bucket{part.title()}"
    else:
        yield ON_BUCKETS[request.method]
        if b"<Tags>" in request.get_data():
            yield "TagResource"


def _granted(double: Account, name: str, key: str) -> Iterator[str]:
    """Yield the statements of a bucket's policy that name the caller's role, as policies of that role."""
    bucket = double.s3.buckets.get(name)
    if bucket and bucket.policy and key in double.sessions:
        for statement in json.loads(bucket.policy)["Statement"]:
            if statement.pop("Principal") == {"AWS": f"arn:aws:iam::{ACCOUNT}:role/{double.sessions[key]}"}:
                yield json.dumps({"Statement": statement})
