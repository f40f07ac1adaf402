"""A number that a store of app.yaml has synced stays. The clients are outside the cluster, and use the hosts in turn."""

import functools
import itertools
import re
import socket

from moorings_labs.explore import Set, eventually, step, workload
from moorings_labs.lab import find_lab

BLOCK_PORT = 30100
SHARED_PORT = 30200
SECONDS = 5
on_ceph = Set()
on_cephfs = Set()


@functools.cache
def hosts_of(name, port):
    return itertools.cycle([address for host, address in find_lab(name).addresses.items() if host != "client"])


def exchange(lab, port, request=""):
    with socket.create_connection((next(hosts_of(lab.name, port)), port), SECONDS) as connection, connection.makefile("rb") as answer:
        connection.sendall(request.encode())
        return answer.read().decode(errors="replace")


def add(lab, numbers, port):
    with numbers.add() as call:
        if exchange(lab, port, f"{call.value}\n") != f"{call.value}\n":
            raise OSError("the store has not confirmed the write")


def read(lab, port):
    log = exchange(lab, port + 1)
    if not log.endswith("end\n"):
        raise OSError("the store can't read its volume")
    return map(int, re.findall(r"^(\d+);$", log, re.MULTILINE))


@workload(every=0.25)
def write_to_ceph(lab):
    add(lab, on_ceph, BLOCK_PORT)


@workload(every=0.25)
def write_to_cephfs(lab):
    add(lab, on_cephfs, SHARED_PORT)


@step
def delete_pods(lab):
    """One of each store."""
    shared = lab.kubectl("get", "pods", "-l", "app=shared", "-o", "name", "--request-timeout=10s").stdout.split()
    lab.kubectl("delete", "pod/block-0", *shared[:1], "--wait=false", "--request-timeout=10s")


@eventually
def ceph_has_every_acknowledged_write(lab):
    on_ceph.check(read(lab, BLOCK_PORT))


@eventually
def cephfs_has_every_acknowledged_write(lab):
    on_cephfs.check(read(lab, SHARED_PORT))
