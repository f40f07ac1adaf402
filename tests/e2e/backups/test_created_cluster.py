"""A host from `moorings cluster create` gets the restic that the cluster file names, and backs up with it."""

import bz2
from pathlib import Path

import pytest
import yaml

from moorings_core.volumes.copier.backups import restic
from tests.e2e.clusters.metal import KUBELET, metal
from tests.e2e.lab.test_storage import claim, pod

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(900)]
ADMINISTRATOR = "--kubeconfig /var/lib/moorings/server/pki/admin.kubeconfig"


def test_nodes_get_the_named_restic_once_and_lose_it_with_the_cluster(tmp_path):
    release = tmp_path / "restic.bz2"
    release.write_bytes(bz2.compress(Path(restic.find()).read_bytes(), 1))
    machines = {"hosts": [{"address": "host-1", "roles": ["server", "node"]}], "restic": str(release)}
    with metal(1) as hosts:
        hosts.write("/root/metal.yaml", yaml.safe_dump({"kubelet": KUBELET, "machines": machines}))
        assert "host host-1  copy restic" in hosts.moorings("cluster create --no-check")
        assert "restic" not in hosts.moorings("apply")

        hosts.write("/root/data.yaml", f"{claim('data')}\n---\n{pod('data', 'data')}", host="host-1")
        hosts.kubectl("apply -f /root/data.yaml")
        hosts.kubectl("wait pod/data --for=condition=Ready --timeout=120s")
        hosts.on("host-1", f"/opt/moorings/current/bin/moorings volume backup data --to /root/backups {ADMINISTRATOR}")
        assert len(hosts.on("host-1", "ls /root/backups/snapshots").stdout.split()) == 2  # the backup and its seal

        hosts.moorings("cluster delete --yes --delete-data")
        assert hosts.leftovers("host-1") == ""
