"""Where tests get upstream's Kubernetes. None of them downloads from the project's own servers."""

from pathlib import Path

BUILD = Path(__file__).parents[2] / "build/upstream"
NEWEST = "1.37"
"""The version that scripts/upstream.sh builds"""
OLDEST = "1.30"
BETWEEN = "1.34"


def section(version=NEWEST, **fields):
    """Return `lab.kubernetes` for a version."""
    return {"upstream": version, "source": str(BUILD) if version == NEWEST else "conda-forge", **fields}
