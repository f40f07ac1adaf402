"""What specs of autoscalers need beside the others: upstream's consumer of CPU and memory as an image, and metrics-server on the lab."""

from __future__ import annotations

import re
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import Image
from tests.support import metrics_server

PROGRAMS = ("resource-consumer", "consume-cpu", "metrics-server")
"""What scripts/upstream.sh builds for them"""
IMAGE = "registry.k8s.io/e2e-test-images/resource-consumer:1.14"
SPECS = re.compile(r"\[sig-autoscaling\]")


def is_wanted(specs: Iterable[str]) -> bool:
    """Whether any of the specs is about autoscalers."""
    return any(map(SPECS.match, specs))


def image(upstream: Path, stress: dict[str, Path]) -> Image:
    """Return the consumer; upstream: the directory with the programs; stress: Debian's, which takes the memory, with its libraries."""
    files = {"consumer": upstream / "resource-consumer", "consume-cpu/consume-cpu": upstream / "consume-cpu"}
    return Image((IMAGE,), (), ("/consumer",), files | stress)


@contextmanager
def measured(lab: Cluster, upstream: Path, specs: Iterable[str]) -> Iterator[None]:
    """Have metrics-server on the lab while specs run that need it."""
    if not is_wanted(specs):
        yield
        return
    with tempfile.TemporaryDirectory() as directory, metrics_server.deployed(lab, upstream / "metrics-server", Path(directory)):
        yield
