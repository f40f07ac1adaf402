"""A web server on each node, and traffic between them."""

import json

from .upstream_cluster import HOSTS, NAMESPACE

WEB = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: busybox:1.37
        command: [sh, -c, 'trap exit TERM; seq 30000 > /tmp/bulk; httpd -h /tmp; sleep 100000 & wait']
"""


def start_web(cluster):
    cluster.apply(WEB)
    cluster.kubectl("wait", "daemonset/web", "--for=jsonpath={.status.numberReady}=2", "--timeout=300s", timeout=320)


def web_pods(cluster):
    """Return name and address by node."""
    pods = cluster.get("pods", "-l", "app=web")["items"]
    return {pod["spec"]["nodeName"]: (pod["metadata"]["name"], pod["status"].get("podIP")) for pod in pods}


def downloads(cluster, pod, address):
    """Whether a pod gets a file of many full-sized packets."""
    return cluster.exec(pod, "sh", "-c", f"timeout 10 wget -qO- http://{address}/bulk | tail -n 1", check=False).stdout == "30000\n"


def reach_each_other(cluster):
    first, second = (web_pods(cluster)[host] for host in HOSTS)
    return downloads(cluster, first[0], second[1]) and downloads(cluster, second[0], first[1])


def node_annotations(cluster, key):
    return [node["metadata"]["annotations"].get(f"moorings.dev/{key}") for node in cluster.get("nodes")["items"]]


def hook_log(cluster, verb):
    return cluster.kubectl("logs", "-n", NAMESPACE, f"job/moorings-{verb}").stdout


def check(cluster, *names):
    """Run `moorings check`; return the checks that passed."""
    report = json.loads(
        cluster.command("check", "-o", "json", "--timeout=300", "--settle=60", *(f"--only={name}" for name in names)).stdout
    )
    return {entry["name"] for entry in report["checks"] if entry["result"] == "ok"}
