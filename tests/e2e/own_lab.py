"""A lab for tests that need another cluster file than the shared lab's."""

import os

from moorings_labs import pytest_plugin
from moorings_labs.cluster import Cluster


def own_lab(prefix, cluster_file, tmp_path_factory):
    """The body of a fixture: yield a lab made from the text of a cluster file, then take it down."""
    name, file = f"{prefix}{os.getpid()}", tmp_path_factory.mktemp(prefix) / "cluster.yaml"
    file.write_text(cluster_file)
    watchdog = pytest_plugin.make(name, file)
    yield Cluster(name)
    pytest_plugin.finish(name, watchdog)
