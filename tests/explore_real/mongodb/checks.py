"""An acknowledged insert stays, unless the primary alone has acknowledged it: aphyr.com/posts/284-call-me-maybe-mongodb."""

import os
from contextlib import suppress

from pymongo import MongoClient
from pymongo.errors import OperationFailure

from moorings_labs.explore import Set, eventually, leader, setup, workload

MEMBERS = [f"mongo-{number}.mongo" for number in range(3)]
CONCERN = "majority" if os.environ.get("SAFE") else 1
numbers = Set()


def connect():
    """A client's threads stay in the network in which they were started, which a restart of the pod `client` would end."""
    return MongoClient(MEMBERS, replicaSet="lab", w=CONCERN, timeoutMS=2000)


@setup(inside="client")
def form_the_replica_set(lab):
    members = [{"_id": number, "host": host} for number, host in enumerate(MEMBERS)]
    with MongoClient(MEMBERS[0], directConnection=True, timeoutMS=5000) as first, suppress(OperationFailure):
        first.admin.command("replSetInitiate", {"_id": "lab", "members": members})
    with connect() as client:
        client.admin.command("ping")
        states = [member["stateStr"] for member in client.admin.command("replSetGetStatus")["members"]]
    return sorted(states) == ["PRIMARY", "SECONDARY", "SECONDARY"]


@leader("sts/mongo", inside="client")
def primary(lab):
    with connect() as client:
        return client.admin.command("hello")["me"]


@workload(clients=2, inside="client")
def insert(lab):
    with connect() as client, numbers.add() as call:
        client.lab.numbers.insert_one({"n": call.value})


@eventually(within=30, inside="client")
def every_acknowledged_insert_is_there(lab):
    with connect() as client:
        numbers.check(document["n"] for document in client.lab.numbers.find())
