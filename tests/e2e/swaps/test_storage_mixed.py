"""A storage swap with this server and an agent of the second release."""

import sys
from pathlib import Path

import pytest

from tests.e2e.moves.writers import Writers
from tests.upgrades import linked_lab, release

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
CLUSTER = "storage: [{name: local, backend: hostpath}]\nlab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"


def test_an_earlier_agent_follows_a_swap_and_what_it_cannot_do_is_refused(tmp_path):
    with linked_lab.lab_of_release(tmp_path, CLUSTER, release.SECOND) as lab:
        db = Writers(lab, "default").start()
        linked_lab.restart(lab, tmp_path, "server", Path(sys.prefix))
        assert "give poolSize" in lab.moorings("swap", "storage", "local", "btrfs", check=False).stderr
        lab.moorings("swap", "storage", "local", "image", timeout=200)
        assert (db.backend(), db.has_every_record()) == ("image", True)
        assert "upgrade it first" in lab.moorings("swap", "storage", "local", "image", "-p", "capacity=1Gi", check=False).stderr
