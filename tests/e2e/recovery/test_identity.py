"""A cluster in a cloud backs itself up into its own bucket without keys, and comes back from there after all its machines are lost."""

import re
import sys

import pytest

from .notebooks import note, notebook, notes
from .sites import PATIENCE, Site, shipped_file
from .test_routine import NEVER, status
from .test_survivors import DELETE_MACHINES

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.cloud_labs, pytest.mark.timeout(2400)]


def schedule(site, times):
    site.tree["server"] = {"clusterBackups": {"serverIdentity": True, "schedule": times, "passwordFile": "password"}}
    site.describe()


@pytest.mark.parametrize("like", ["gce", "aws"])
def test_a_workers_volume_comes_back_although_only_servers_have_an_identity(make_lab, tmp_path, like):
    site = Site(make_lab, tmp_path, like, shipped_file(like, storage=[{"name": "local", "backend": "image", "default": True}]))
    empty = site.lab.cloud()["resources"]
    schedule(site, NEVER)
    site.create("--no-check")
    site.apply(notebook("diary", "kubernetes.io/hostname: shop-spot-1"))
    note(site, "before", "diary")
    schedule(site, "@every 10s")
    site.moorings("apply")
    complete = site.lab.wait_for(
        "a backup", lambda: re.search(r"last complete backup of the cluster.* in (\S+/cluster)", status(site)), PATIENCE
    )
    schedule(site, NEVER)
    site.moorings("apply")
    assert "AWS_ACCESS_KEY_ID" not in site.kubectl("get", "secrets", "-A", "-o", "json")

    site.moorings("cluster", "restore", "--namespace", "default", "--as", "copy")
    assert site.kubectl("exec", "-n", "copy", "diary-0", "--", "cat", "/data/notes").split() == ["before"]
    note(site, "by hand", "diary")
    site.moorings("cluster", "backup", "--to", complete[1])
    expected = notes(site, "diary")

    machines = [node["metadata"]["name"] for node in site.get("nodes")["items"]]
    site.lab.client(sys.executable, "-c", DELETE_MACHINES, site.file, *machines)
    site.forget()
    site.restore("--no-check", source=complete[1])
    assert notes(site, "diary") == expected
    assert site.moorings("diff").stdout == ""
    site.moorings("cluster", "delete", "--yes", "--delete-data")
    assert site.lab.cloud()["resources"] == empty
