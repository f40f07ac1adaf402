"""Bundled cluster files and manifests: next to the package in the repository, inside the package once it is installed."""

from pathlib import Path

HERE = Path(__file__).parents[1]


def place(kind: str) -> Path:
    """Return the directory of the "topologies" (cluster files) or "examples" (manifests)."""
    return HERE / kind if (HERE / kind).is_dir() else HERE.parent / kind


def monitoring_files() -> Path:
    """Return the directory of the files for Prometheus and Grafana. In the repository it is in the chart, since Helm reads only that."""
    installed = HERE / "examples/monitoring"
    return installed if installed.is_dir() else HERE.parents[1] / "deploy/chart/monitoring"
