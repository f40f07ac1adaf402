"""What the writer `server` has put into every store, and how to find it again."""

import base64
import json
from urllib.request import Request

from tests.support.urls import open_url

from moorings_core.kubernetes.store import store_choice
from moorings_core.ports.objects import name_of


async def objects_of(store):
    """Return the objects of the namespace default and those without one, by kind and name."""
    values = [json.loads(record.value) for record in (await store.list("")).records]
    own = [value for value in values if "kind" in value and value["metadata"].get("namespace", "default") == "default"]
    return {(value["kind"], name_of(value)): value for value in own}


async def read_store(data, config):
    """Return the objects of a stopped server, as `objects_of` does."""
    async with store_choice.existing_store(data, store_choice.choose(data, config)) as store:
        return await objects_of(store)


def replay(answer, endpoint):
    """Put keys into an empty etcd in the order of their revisions, many at a time. Source: etcd's gRPC gateway."""
    keys = sorted(answer["kvs"], key=lambda each: int(each["mod_revision"]))
    puts = [{"request_put": {"key": each["key"], "value": each.get("value", "")}} for each in keys]
    for start in range(0, len(puts), 100):
        request = Request(f"{endpoint}/v3/kv/txn", json.dumps({"success": puts[start : start + 100]}).encode())
        open_url(request, timeout=60).close()


def decoded(secret, field):
    """Return the text of a Secret's field."""
    return base64.b64decode(secret["data"][field]).decode()


def assert_has_the_users_objects(objects):
    """Check the objects of `server_objects.yaml`, and those that the controllers have added."""
    assert decoded(objects["Secret", "kept"], "word") == "open sesame"
    assert objects["ConfigMap", "kept"]["data"] == {"greeting": "Grüße"}
    assert ("ConfigMap", "deleted") not in objects
    assert objects["Service", "shop"]["spec"]["clusterIP"] == "10.96.0.80"
    assert objects["Service", "shop"]["spec"]["ports"][0]["nodePort"] == 30080
    assert objects["Deployment", "shop"]["spec"]["replicas"] == 2
    assert [pod["spec"]["containers"][0]["image"] for (kind, _), pod in objects.items() if kind == "Pod"] == ["shop:1", "shop:1"]
    assert objects["Widget", "sprocket"]["spec"] == {"teeth": 42}
