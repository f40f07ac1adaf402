"""What runs in the lab of the matrix: two standing pods behind a Service, and workloads that are submitted around a fault."""

from __future__ import annotations

from moorings_core.client.resources import DEPLOYMENTS, PERSISTENT_VOLUME_CLAIMS, PODS, SERVICES
from moorings_core.ports.objects import Object, Resource
from tests.e2e.lab.pods_support import container, pod

from .cells import VICTIM

CLUSTER = """
storage: [{name: local, backend: image, default: true, parameters: {fsType: ext4}}]
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 3, cpu: 2, memory: 1Gi}]
"""
CLUSTER_WITH_DISKS = CLUSTER.replace("[server]}", "[server], disk: 1Gi}").replace("memory: 1Gi}", "memory: 1Gi, disk: 2Gi}")
"""That of the matrix"""
REPLICAS = 3
SERVE = "mkdir -p /www && hostname > /www/name && exec httpd -f -p 8080 -h /www"


def web(name: str, node: str, app: str, *, claim: str = "") -> Object:
    """Return a web server that stays on its node whatever happens to that."""
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]} if claim else {}
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]} if claim else {}
    place = {"nodeSelector": {"kubernetes.io/hostname": node}, "tolerations": [{"operator": "Exists"}]}
    # A BestEffort pod gets no CPU time beside a busy agent, and its requests would time out.
    server = container(script=SERVE, resources={"requests": {"cpu": "250m"}}, **mounts)
    return pod(name, server, labels={"app": app}, terminationGracePeriodSeconds=0, **place, **volumes)


def standing() -> list[Object]:
    """Return what runs during all cells."""
    return [claim("one"), web("one", VICTIM, "standing", claim="one"), web("two", "node-2", "standing"), _service("standing")]


def submitted(name: str, namespace: str) -> list[tuple[Resource, Object]]:
    """Return work for every component: a Deployment with its Service, and a pod with a new volume on the victim."""
    template = {"metadata": {"labels": {"app": name}}, "spec": pod(name, container(script=SERVE), terminationGracePeriodSeconds=0)["spec"]}
    spec = {"replicas": REPLICAS, "selector": {"matchLabels": {"app": name}}, "template": template}
    objects = {
        DEPLOYMENTS: {"metadata": {"name": name}, "spec": spec},
        SERVICES: _service(name),
        PERSISTENT_VOLUME_CLAIMS: claim(name),
        PODS: web(f"{name}-mounter", VICTIM, "mounter", claim=name),
    }
    return [(resource, {**obj, "metadata": {**obj["metadata"], "namespace": namespace}}) for resource, obj in objects.items()]


def claim(name: str) -> Object:
    """Return a claim of the default class."""
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "32Mi"}}}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec}


def _service(name: str) -> Object:
    spec = {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": 8080}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}
