"""A check file whose steps do what moorings must never do."""

import json

from scapy.layers.inet import IP, UDP
from scapy.layers.l2 import ARP, Ether

from moorings_labs.explore import canaries, step

NAMESPACE = ("-n", canaries.NAMESPACE)
WRITER = "writer-local-0"


@step
def break_the_replicas(lab):
    lab.kubectl("create", "quota", "none", "--hard=pods=0", *NAMESPACE)
    lab.wait_for("the quota", lambda: lab.get("resourcequota", "none", *NAMESPACE)["status"]["used"])
    lab.kubectl("delete", "pod", lab.get("pods", "-l", "app=replicas", *NAMESPACE)["items"][0]["metadata"]["name"], *NAMESPACE)


@step
def lose_records(lab):
    lab.exec(WRITER, "truncate", "-s", "0", canaries.LOG, namespace=canaries.NAMESPACE)


@step
def lose_objects(lab):
    lab.delete("configmap", "write-0", namespace=canaries.NAMESPACE)


@step
def start_a_second_writer(lab):
    """The old pod's agent does not learn that the pod was deleted by force."""
    node = lab.get("pod", WRITER, *NAMESPACE)["spec"]["nodeName"]
    lab.kubectl("cordon", node)
    try:
        with lab.fault("freeze", node, program="agent"):
            lab.kubectl("delete", "pod", WRITER, "--force", *NAMESPACE)
            lab.wait_for("its successor", lambda: lab.wait_ready(WRITER, namespace=canaries.NAMESPACE) or True)
            acknowledged = lab.exec(
                f"app={WRITER[:-2]}", "sh", "-c", f"tail -n 0 -f {canaries.LOG} | head -n 40", namespace=canaries.NAMESPACE
            )
            assert acknowledged.stdout.split()
    finally:
        lab.kubectl("uncordon", node)


@step
def delete_the_policy(lab):
    lab.delete("networkpolicy", "only-echo", namespace=canaries.NAMESPACE)


@step
def send_in_clear(lab):
    address = lab.pod_ip("app=replicas", canaries.NAMESPACE)
    lab.send("node-1", Ether(dst="ff:ff:ff:ff:ff:ff") / IP(dst=address) / UDP(dport=7), interface="eth0", timeout=0.1)


@step
def ask_for_a_neighbour(lab):
    address = lab.pod_ip("app=replicas", canaries.NAMESPACE)
    lab.send("node-1", Ether(dst="ff:ff:ff:ff:ff:ff") / ARP(pdst=address), interface="eth0", timeout=0.1)


@step(harmless=True)
def reject_requests(lab):
    patch = json.dumps({"spec": {"selector": {"serves": "nothing"}}})
    lab.kubectl("patch", "service", "echo", "-p", patch, *NAMESPACE)


@step
def cordon(lab):
    lab.kubectl("cordon", "node-1")


@step
def leave_a_link(lab):
    lab.node("node-1", "ip", "link", "add", "left-over", "type", "veth")


@step
def fail(lab):
    raise RuntimeError("no way")
