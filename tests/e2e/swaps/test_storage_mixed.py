"""A storage swap with this server and an agent of the last release."""

import sys
from pathlib import Path

import pytest

from tests.e2e.moves.writers import Writers
from tests.upgrades import linked_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
CLUSTER = "storage: [{name: local, backend: hostpath}]\nlab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"


def test_a_released_agent_follows_a_swap(tmp_path):
    with linked_lab.lab_of_release(tmp_path, CLUSTER) as lab:
        db = Writers(lab, "default").start()
        linked_lab.restart(lab, tmp_path, "server", Path(sys.prefix))
        lab.moorings("swap", "storage", "local", "image", timeout=200)
        assert (db.backend(), db.has_every_record()) == ("image", True)
