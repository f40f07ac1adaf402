"""The lab in which a writer uses the release."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_labs import layout

from .common import MOORINGS, RELEASE, SCRATCH, run

NAME = f"v{RELEASE.replace('.', '')}"
"""Short, because it is part of the paths of sockets"""
ROOT = layout.root() / NAME
AGENT = ROOT / "nodes/node-1/agent"
FILE = SCRATCH / "cluster.yaml"
NODES = [{"name": "server", "roles": ["server"]}, {"name": "node-1"}]
WAIT = "--timeout=240s"


@contextmanager
def running(config: dict, *flags: str) -> Iterator[None]:
    """Run the lab during the block."""
    if ROOT.exists():
        raise FileExistsError(f"{ROOT} exists: wait for the other writer, or run `moorings down {NAME}`")
    FILE.write_text(json.dumps(config))
    try:
        moorings("up", "-f", FILE, *flags)
        yield
    finally:
        run(*MOORINGS, "down", NAME)


def moorings(*words: object) -> str:
    """Run a command of the release on the lab."""
    return run(*MOORINGS, *words, "--name", NAME)


def kubectl(*words: object, stdin: str = "") -> str:
    """Run kubectl as the lab's administrator."""
    return run("kubectl", "--kubeconfig", ROOT / "kubeconfig", *words, stdin=stdin)


def get(*words: str) -> dict:
    """Return what `kubectl get` finds."""
    return json.loads(kubectl("get", *words, "-o", "json"))


def create_claims(claims: dict[str, str], size: str = "16Mi") -> None:
    """Create claims of the given classes, and a Deployment whose pod writes each claim's name into its file `word`."""
    for name, storage_class in claims.items():
        spec = {"storageClassName": storage_class, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
        _create("v1", "PersistentVolumeClaim", name, spec)
    script = "".join(f"echo {name} > /{name}/word && sync /{name}/word && " for name in claims) + "touch /tmp/written && exec sleep 3600"
    container = {
        "name": "shop",
        "image": "moorings.dev/busybox:1",
        "command": ["sh", "-c", script],
        "readinessProbe": {"exec": {"command": ["test", "-e", "/tmp/written"]}, "periodSeconds": 1},
        "volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in claims],
    }
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
    pod = {"metadata": {"labels": {"app": "shop"}}, "spec": {"containers": [container], "volumes": volumes}}
    _create("apps/v1", "Deployment", "shop", {"selector": {"matchLabels": {"app": "shop"}}, "template": pod})
    kubectl("rollout", "status", "deployment/shop", WAIT)


def _create(api_version: str, kind: str, name: str, spec: dict) -> None:
    kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}))
