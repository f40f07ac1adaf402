"""A check file that swaps the ports which the search leaves alone, while a host outside uses a load balancer and an Ingress."""

import itertools
import os
import shutil
import signal
import subprocess

from moorings_core.config import cluster_map
from moorings_core.swaps.choice import Section
from moorings_labs.explore import eventually, step
from moorings_labs.instruments.loads.traffic import Traffic
from moorings_labs.temporary import MOORINGS

ETCD = "http://127.0.0.1:2379"
ENTRANCES = """
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "mkdir /www; hostname >/www/index.html; nc -ll -p 7 -e cat & exec httpd -f -p 80 -h /www"]
    resources: {requests: {cpu: 250m}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{name: web, port: 80}, {name: echo, port: 7}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
"""
numbers = itertools.count(1)
loads = []


def choice_of(lab, port):
    return Section(port).read(lab.get("configmap", cluster_map.NAME, "-n", cluster_map.NAMESPACE)["data"][cluster_map.FILE])


def address_of(lab, kind):
    return lab.wait_for(f"the {kind}'s address", lambda: lab.get(kind, "web")["status"]["loadBalancer"]["ingress"], 90)[0]["ip"]


@eventually(within=0)
def no_request_from_outside_fails(lab):
    if not loads:
        lab.apply(ENTRANCES)
        balancer = f"{address_of(lab, 'service')}:7"
        parts = [
            Traffic(f"http://{address_of(lab, 'ingress')}/", 5, 10, keep_alive=True),
            Traffic(f"tcp://{balancer}", 5, 10, payload="ping", expect="ping"),
            Traffic(f"echo://{balancer}", 10, 10),
        ]
        loads.append(lab.mixed_load(parts, "outside", wait=60))
    loads[0].wait_answers(20)
    assert not loads[0].failures, loads[0].failures[:5]


@step(harmless=True)
def swap_dns(lab):
    lab.moorings("swap", "dns", "builtin", "--allow-queries-from", f"198.51.100.{next(numbers)}/32")


@step(harmless=True)
def swap_gateway(lab):
    lab.moorings("swap", "gateway", "haproxy", "-p", f"accessLog={not choice_of(lab, 'gateway').parameters.get('accessLog', True)}")


@step(harmless=True)
def swap_cloud(lab):
    pool = choice_of(lab, "cloud").parameters["pools"][0]
    lab.moorings("swap", "cloud", "metal", "-p", f"pools=[{pool}, 203.0.113.{next(numbers)}/32]", "--drain", "0")


@step(harmless=True)
def swap_store(lab):
    if choice_of(lab, "store").backend == "etcd":
        lab.moorings("swap", "store", "sqlite")
        return
    health = f"busybox wget -qO- {ETCD}/health"
    start = f"setsid {shutil.which('etcd')} --data-dir {lab.kubeconfig.parent}/own-etcd </dev/null >/dev/null 2>&1 &"
    lab.node("server", "sh", "-c", f"{health} || {{ {start} }}")
    lab.wait_for("etcd", lambda: lab.node("server", "sh", "-c", health))
    lab.moorings("swap", "store", "etcd", "-p", f"endpoints={ETCD}", "-p", f"prefix=/swap-{next(numbers)}/")


@step(harmless=True)
def abandon_a_swap(lab):
    """Kill the command of a swap, and every other time also cancel the swap."""
    number = next(numbers)
    command = [*MOORINGS, "swap", "network", choice_of(lab, "network").backend, "--mtu", str(1300 + number), "--name", lab.name]

    def running_swap():
        swaps = [swap for swap in lab.get("backendswaps")["items"] if not swap["spec"].get("dryRun")]
        return next((swap for swap in swaps if swap["spec"].get("settings", {}).get("mtu") == 1300 + number), None)

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            swap = lab.wait_for("the swap", running_swap, 60)
        finally:
            os.kill(process.pid, signal.SIGKILL)
    if number % 2:
        lab.delete("backendswap", swap["metadata"]["name"])
