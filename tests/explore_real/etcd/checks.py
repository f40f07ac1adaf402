"""etcd's keys are linearizable, unless reads are serializable: jepsen.io/analyses/etcd-3.4.3."""

import base64
import os
import random

import httpx

from moorings_labs.explore import Register, always, leader, setup, workload

IS_SAFE = bool(os.environ.get("SAFE"))
KEYS = ("a", "b", "c")
MEMBERS = [f"etcd-{number}" for number in range(3)]
http = httpx.AsyncClient(limits=httpx.Limits(max_keepalive_connections=0), trust_env=False, timeout=1.5)
keys = Register(failures=(httpx.ConnectError, httpx.ConnectTimeout))


def encode(value):
    return base64.b64encode(str(value).encode()).decode()


async def post(member, path, **body):
    return (await http.post(f"http://{member}.etcd:2379/v3/{path}", json=body)).raise_for_status().json()


@setup(inside="client")
async def await_a_leader(lab):
    for member in MEMBERS:
        await post(member, "kv/range", key=encode("a"))


@leader("sts/etcd", inside="client")
async def current_leader(lab):
    for member in MEMBERS:
        status = await post(member, "maintenance/status")
        if status["header"]["member_id"] == status.get("leader"):
            return member
    return None


@workload(clients=3, inside="client")
async def write(lab, client):
    with keys.write(random.choice(KEYS)) as call:
        await post(MEMBERS[client], "kv/put", key=encode(call.key), value=encode(call.value))


@workload(clients=3, inside="client")
async def read(lab, client):
    with keys.read(random.choice(KEYS)) as call:
        answer = await post(MEMBERS[client], "kv/range", key=encode(call.key), serializable=not IS_SAFE)
        call.result = int(base64.b64decode(answer["kvs"][0]["value"])) if "kvs" in answer else None


@always(every=2)
def no_read_is_stale(lab):
    keys.check()
