"""Cloud Storage: buckets with uniform access, their policies, and objects without versions.

Sources: the discovery document storage.v1; "IAM roles for Cloud Storage". Names are unique among all projects, a new bucket admits the
project's viewers, editors and owners, and replacing an object also needs the permission to delete it.
"""

import base64
import re

from .call import Call
from .cloud import Cloud, fingerprint
from .documents import Json
from .errors import GceError, not_found, stale
from .operations import number
from .project_apis import Route, check_binding, page

STORAGE = "storage.googleapis.com"
PREFIXES = ("/storage/v1/", "/upload/storage/v1/", "/download/storage/v1/")
CONTENT = "content"
"""The field that has an object's bytes, in base64"""
DEFAULT_MEMBERS = {
    "roles/storage.legacyBucketOwner": ("projectEditor", "projectOwner"),
    "roles/storage.legacyBucketReader": ("projectViewer",),
    "roles/storage.legacyObjectOwner": ("projectEditor", "projectOwner"),
    "roles/storage.legacyObjectReader": ("projectViewer",),
}


def project_of(cloud: Cloud, path: str) -> str:
    """Return the project that has the bucket "b/NAME", or ""."""
    return next((project.project for project in (cloud, *cloud.neighbours.values()) if path in project.buckets), "")


def check_billed(cloud: Cloud, member: str, project: str) -> None:
    """Raise GceError unless a call may be billed to the project that it names. Source: googleapis/python-storage#951."""
    if project == cloud.project:
        cloud.authorize(member, "serviceusage.services.use", f"projects/{project}")
    elif project and project not in cloud.neighbours:
        raise GceError(403, "accountDisabled", f"The billing account for the project {project} is disabled in state closed")


def _insert_bucket(cloud: Cloud, call: Call) -> Json:
    name = call.body.get("name", "")
    path = f"b/{name}"
    if not re.fullmatch(r"(?!goog)[a-z0-9][-a-z0-9_]{1,61}[a-z0-9]", name) or "google" in name:
        raise GceError(400, "invalid", f"Invalid bucket name: '{name}'")
    if project_of(cloud, path):
        raise GceError(409, "conflict", "The requested bucket name is not available.")
    cloud.buckets[path] = {"resource": call.body, "objects": {}}
    bindings = [{"role": role, "members": [f"{kind}:{cloud.project}" for kind in kinds]} for role, kinds in DEFAULT_MEMBERS.items()]
    cloud.iam.policies[path] = {"bindings": bindings}
    return call.body


def _list_buckets(cloud: Cloud, call: Call) -> Json:
    prefix = f"b/{call.parameters.get('prefix', '')}"
    return page(call, "items", [bucket["resource"] for path, bucket in sorted(cloud.buckets.items()) if path.startswith(prefix)])


def _delete_bucket(cloud: Cloud, call: Call) -> Json:
    if _objects(cloud, call):
        raise GceError(409, "conflict", "The bucket you tried to delete is not empty.")
    del cloud.buckets[call.path], cloud.iam.policies[call.path]
    return {}


def _policy(cloud: Cloud, call: Call) -> Json:
    policy = cloud.iam.policies[call.path]
    return policy | {"etag": fingerprint(policy)}


def _set_policy(cloud: Cloud, call: Call) -> Json:
    if call.body.get("etag") not in (None, _policy(cloud, call)["etag"]):
        raise stale("etag")
    for binding in call.body["bindings"]:
        if binding["role"] not in DEFAULT_MEMBERS:
            check_binding(cloud, binding)
    cloud.iam.policies[call.path] = {"bindings": call.body["bindings"]}
    return _policy(cloud, call)


def _objects(cloud: Cloud, call: Call) -> dict[str, Json]:
    objects: dict[str, Json] = cloud.buckets[call.path]["objects"]
    return objects


def _list_objects(cloud: Cloud, call: Call) -> Json:
    prefix = call.parameters.get("prefix", "")
    delimiter = call.parameters.get("delimiter")
    objects = _objects(cloud, call)
    names = [name for name in sorted(objects) if name.startswith(prefix) and not (delimiter and delimiter in name.removeprefix(prefix))]
    return page(call, "items", [_listed(name, objects[name]) for name in names])


def _listed(name: str, stored: Json) -> Json:
    return {"name": name, "generation": stored["generation"], "size": str(len(base64.b64decode(stored[CONTENT])))}


def part_of(content: bytes, byte_range: str) -> tuple[int, bytes]:
    """Return the status and the body of a download with the header Range. Source: RFC 9110, section 14."""
    wanted = re.fullmatch(r"bytes=(\d+)-(\d*)", byte_range)
    if wanted is None:
        return 200, content
    first = int(wanted[1])
    if first >= len(content):
        return 416, b"The requested range cannot be satisfied."
    end = int(wanted[2]) + 1 if wanted[2] else len(content)
    return 206, content[first:end]


def _insert_object(cloud: Cloud, call: Call) -> Json:
    name = call.parameters["name"]
    if name in _objects(cloud, call):
        cloud.authorize(call.member, "storage.objects.delete", call.path, call.path)
    _objects(cloud, call)[name] = {"generation": number(), CONTENT: base64.b64encode(call.media).decode()}
    return {"name": name}


def _object(cloud: Cloud, call: Call) -> Json:
    name = call.parameters["object"]
    if name not in _objects(cloud, call):
        raise not_found(f"{call.path}/o/{name}")
    return _objects(cloud, call)[name]


def _delete_object(cloud: Cloud, call: Call) -> Json:
    _object(cloud, call)
    del _objects(cloud, call)[call.parameters["object"]]
    return {}


BUCKET = r"/storage/v1/(?P<bucket>b/[^/]+)"
OBJECT = rf"{BUCKET}/o/(?P<object>[^/]+)"
ROUTES = (
    Route(STORAGE, "buckets.insert", "POST", "/storage/v1/b", "storage.buckets.create", _insert_bucket),
    Route(STORAGE, "buckets.list", "GET", "/storage/v1/b", "storage.buckets.list", _list_buckets),
    Route(STORAGE, "buckets.delete", "DELETE", BUCKET, "storage.buckets.delete", _delete_bucket),
    Route(STORAGE, "buckets.getIamPolicy", "GET", f"{BUCKET}/iam", "storage.buckets.getIamPolicy", _policy),
    Route(STORAGE, "buckets.setIamPolicy", "PUT", f"{BUCKET}/iam", "storage.buckets.setIamPolicy", _set_policy),
    Route(STORAGE, "objects.list", "GET", f"{BUCKET}/o", "storage.objects.list", _list_objects),
    Route(STORAGE, "objects.insert", "POST", f"/upload{BUCKET}/o", "storage.objects.create", _insert_object),
    Route(STORAGE, "objects.get", "GET", f"/download{OBJECT}", "storage.objects.get", _object),
    Route(STORAGE, "objects.delete", "DELETE", OBJECT, "storage.objects.delete", _delete_object),
)
"""Their patterns are of the whole path"""
