"""Runs a lab like a cloud with a load balancer and a disk, and keeps its records and the state of its cloud."""

from .common import copy, save_json
from .running_lab import NODES, ROOT, WAIT, create_claims, get, kubectl, running


def write(cloud: str) -> None:
    """Write the sample of a lab like "gce" or "aws"."""
    sample = f"lab-like-{cloud}"
    with running({"lab": {"nodes": NODES}}, "--like", cloud):
        [storage_class, *_] = get("storageclasses")["items"]
        create_claims({"orders": storage_class["metadata"]["name"]}, "10Gi")
        kubectl("expose", "deployment", "shop", "--port=80", "--type=LoadBalancer")
        kubectl("wait", "--for=jsonpath={.status.loadBalancer.ingress}", "service/shop", WAIT)
        copy(ROOT, f"{sample}/lab", "*.json", "cluster.yaml", "nodes/.cloud/state", "nodes/.cloud/machines.json")
        save_json(f"{sample}/kube-system.json", get("namespace", "kube-system"))
        save_json(f"{sample}/service.json", get("service", "shop"))
