"""The lab of the instruments' tests: both families, unusual ranges and tunnel port, and a client behind two routers."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from moorings_labs import endpoints
from moorings_labs.lab import find_lab

VXLAN_PORT = 4999
CLUSTER = """
network: {backend: vxlan, podCIDRs: [10.77.0.0/16, "fd77::/48"], parameters: {port: 4999}}
services: {CIDRs: [10.78.0.0/20, "fd78::/112"]}
cloud: {backend: metal}
lab:
  profile: default
  sites: [{name: branch}]
  hosts: [{name: client, switches: [branch]}]
  nodes:
  - {name: server, roles: [server]}
  - {count: 2}
"""
OBJECTS = """
apiVersion: v1
kind: Pod
metadata: {name: visitor}
spec:
  nodeName: node-1
  hostAliases: [{ip: 10.78.0.80, hostnames: [alias.test]}]
  containers: [{name: main, image: moorings.dev/busybox:1, command: [sleep, "3600"]}]
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  type: LoadBalancer
  clusterIP: 10.78.0.80
  selector: {app: shop}
  ports:
  - {name: http, port: 80, targetPort: 8080}
  - {name: tcp, port: 7777}
  - {name: udp, port: 7777, protocol: UDP}
"""


def endpoint(lab, text):
    return endpoints.resolve(find_lab(lab.name), text)


def is_running(pid):
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


@contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextmanager
def python(*words):
    """Run Python in a process group of its own, as a terminal does."""
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, *words], text=True, process_group=0, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def verb(lab, *words):
    return python("-m", "moorings_core.cli", *words, "--name", lab.name)
