"""metrics-server on a lab, from the manifests that its project publishes and the program that scripts/upstream.sh builds."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_labs.cluster import Cluster
from moorings_labs.image import image_archive
from moorings_labs.image.image_archive import Image

NAME = "moorings.dev/metrics-server:test"
ARGUMENTS = ("--kubelet-insecure-tls", "--metric-resolution=10s", "--kubelet-request-timeout=5s")
PROBE = {"initialDelaySeconds": 1, "periodSeconds": 1, "failureThreshold": 60}
CONTAINER = "/spec/template/spec/containers/0"
PATCH = [
    {"op": "replace", "path": f"{CONTAINER}/image", "value": NAME},
    *({"op": "add", "path": f"{CONTAINER}/args/-", "value": argument} for argument in ARGUMENTS),
    *({"op": "replace", "path": f"{CONTAINER}/readinessProbe/{field}", "value": value} for field, value in PROBE.items()),
    {"op": "replace", "path": f"{CONTAINER}/livenessProbe/failureThreshold", "value": 60},  # on a busy machine it was ended again and again
]
KUSTOMIZATION = {"resources": ["base"], "patches": [{"target": {"kind": "Deployment"}, "patch": json.dumps(PATCH)}]}


@contextmanager
def deployed(lab: Cluster, program: Path, directory: Path) -> Iterator[None]:
    """Have metrics-server serve metrics.k8s.io on a lab; its archive and manifests are written into a directory."""
    image_archive.write_archive(directory / "image.tar", Image((NAME,), (), ("/metrics-server",), {"metrics-server": program}))
    lab.moorings("image", "load", str(directory / "image.tar"))
    (directory / "base").symlink_to(program.with_name("metrics-server-manifests"))
    (directory / "kustomization.yaml").write_text(json.dumps(KUSTOMIZATION))
    lab.kubectl("apply", "-k", str(directory))
    try:
        lab.kubectl("wait", "--for=condition=Available", "apiservice/v1beta1.metrics.k8s.io", "--timeout=60s")
        yield
    finally:
        lab.kubectl("delete", "-k", str(directory), "--timeout=30s")
