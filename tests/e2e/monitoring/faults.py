"""A real fault for each alert. Each is a context manager that repairs the lab at its end."""

import json
from contextlib import contextmanager

from moorings_core.base.pki.authority import KUBELET_CLIENT, LEAF_DAYS, Authority
from moorings_labs import layout
from moorings_testing.builders import service

BACKUPS = "/outside/backups"


def frozen_server(lab):
    return lab.fault("freeze", "server")


def full_store(lab):
    return lab.fault("disk-full", "server", program="server")


def frozen_agent(lab):
    return lab.fault("freeze", "node-1", program="agent")


def ceph_off(lab):
    return lab.fault("kill", "ceph")


def blocked_bgp(lab):
    return lab.fault("reject", "node-1", port=179)


@contextmanager
def foreign_cni_plugin(lab):
    file = layout.find(lab.name).node_root("node-1") / "agent/cni/conf.d/00-other.conflist"
    file.write_text(json.dumps({"cniVersion": "1.0.0", "name": "other", "plugins": [{"type": "loopback"}]}))
    try:
        yield
    finally:
        file.unlink()


@contextmanager
def address_outside_pools(lab):
    lab.apply(json.dumps(service("web", type="LoadBalancer", loadBalancerIP="192.0.2.1")))
    try:
        yield
    finally:
        lab.delete("service", "web")


@contextmanager
def refused_move(lab):
    broken = lab.get("storageclass", "local") | {"metadata": {"name": "broken"}, "parameters": {"fsType": "none"}}
    lab.apply(json.dumps(broken))
    lab.wait_for("the capacity of the class", lambda: "broken" in str(lab.get("csistoragecapacities", "-A")))
    lab.moorings("volume", "move", "local", "--class", "broken", "--allow-unowned-pods", "--no-wait")
    try:
        yield
    finally:
        lab.kubectl("delete", "volumemoves", "--all")


@contextmanager
def full_volume(lab):
    lab.kubectl("exec", "local", "--", "sh", "-c", "cat /dev/zero > /data/filler; sync")
    try:
        yield
    finally:
        lab.kubectl("exec", "local", "--", "rm", "/data/filler")


@contextmanager
def read_only_backups(lab):
    lab.node("server", "mount", "--bind", "-o", "ro", BACKUPS, BACKUPS)
    try:
        yield
    finally:
        lab.node("server", "umount", "--lazy", BACKUPS)


@contextmanager
def short_certificate(lab):
    pki = layout.find(lab.name).node_root("server") / "server/pki"

    def restart_with(days):
        Authority.load_or_create(pki, "").issue(KUBELET_CLIENT, days=days).write(pki, "agent-client")
        lab.moorings("fault", "kill", "server", "--program", "server")

    restart_with(10)
    try:
        yield
    finally:
        restart_with(LEAF_DAYS)
