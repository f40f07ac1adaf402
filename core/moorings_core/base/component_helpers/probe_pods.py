"""Busybox pods that probe a cluster, for `moorings check` and for swaps. They pass Pod Security `restricted`. Pure."""

from __future__ import annotations

import yaml

from moorings_core.ports.objects import Object

IMAGE = "busybox:1.37"
LAB_IMAGE = "moorings.dev/busybox:1"
CONTAINER = "probe"
HTTP_PORT = 8080
USER = 65534
SERVE = f'echo "$TOKEN" > /tmp/index.html && httpd -p {HTTP_PORT} -h /tmp'
"""Answers with the pod's token, which tells it from whatever else may have its address. httpd returns once it listens."""
STAY = "trap 'exit 0' TERM; sleep 86400 & wait"


def default_image(cluster_file: str) -> str:
    """Return the image for a cluster of moorings. A lab's nodes have a busybox, and may have no way to a registry."""
    return LAB_IMAGE if "lab" in (yaml.safe_load(cluster_file) or {}) else IMAGE


def probe_spec(image: str, script: str, token: str, node: str = "") -> Object:
    """Return the spec of a pod that runs a shell script once. With a node it bypasses the scheduler, cordons and taints."""
    container = {
        "name": CONTAINER,
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "command": ["sh", "-c", script],
        "env": [{"name": "TOKEN", "value": token}],
        "terminationMessagePolicy": "FallbackToLogsOnError",
        # Quotas demand both; requests of nothing fit on a full node.
        "resources": {"requests": {"cpu": "0", "memory": "0"}, "limits": {"cpu": "1", "memory": "64Mi"}},
        "securityContext": {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}],
    }
    identity = {"runAsNonRoot": True, "runAsUser": USER, "runAsGroup": USER, "fsGroup": USER}
    placement = {"nodeName": node, "tolerations": [{"operator": "Exists"}]} if node else {}
    return {
        "containers": [container],
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": {**identity, "seccompProfile": {"type": "RuntimeDefault"}},
        "volumes": [{"name": "tmp", "emptyDir": {}}],
        **placement,
    }


def url_of(host: str, port: int = HTTP_PORT) -> str:
    """Return the URL of a server."""
    return f"http://[{host}]:{port}/" if ":" in host else f"http://{host}:{port}/"


def addresses_of(pod: Object) -> list[str]:
    """Return a pod's addresses."""
    return [entry["ip"] for entry in pod["status"].get("podIPs") or ()]


def last_words(pod: Object) -> str:
    """Return what a pod's status says about why it does not run."""
    states = [state for container in pod["status"].get("containerStatuses") or () for state in container["state"].values()]
    words = [part.get("message") or part.get("reason") or "" for part in (pod["status"], *states)]
    return " ".join(" ".join(words).split())
