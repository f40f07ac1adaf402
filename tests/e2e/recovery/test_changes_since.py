"""What happens between a backup and its restore, and after it: moves, and the loss of another node."""

import pytest

from .notebooks import note, notebook, notes
from .sites import PATIENCE, Site, shipped_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]


def test_moved_claims_never_return_to_their_former_volumes_and_a_worker_is_lost_later(make_lab, tmp_path):
    server = {"address": "host-1", "roles": ["server", "node"]}
    worker = {"address": "host-2"}
    successor = server | {"address": "host-3"}
    tree = shipped_file("metal", cloud={"backend": "none"}, machines={"hosts": [server, worker, {"address": "host-3"}]})
    site = Site(make_lab, tmp_path, "metal", tree)
    site.describe(hosts=[server, worker])
    site.create("--no-check")
    site.kubectl("cordon", "host-1")
    site.apply(notebook("grown") + notebook("away"))
    note(site, "before", "grown", "away")
    site.kubectl("uncordon", "host-1")
    site.back_up()
    site.volume("move", "data-grown-0", "--size", "1100Mi", "--node", "host-2")
    site.volume("move", "data-away-0", "--node", "host-1")
    note(site, "after", "grown", "away")
    moved = site.get("pvc", "data-grown-0")["spec"]["volumeName"]

    site.lab.moorings("node", "poweroff", "host-1")
    site.describe(hosts=[successor, worker])
    assert "is left from before a move, and may hold newer data" in site.restore("--no-check", code=1)
    assert "default/data-away-0: from the backup" in site.restore("--no-check", "--allow-data-loss")
    assert site.get("pvc", "data-grown-0")["spec"]["volumeName"] == moved
    assert (notes(site, "grown"), notes(site, "away")) == (["before", "after"], ["before"])

    note(site, "restored", "grown")
    site.kubectl("delete", "statefulset/away", "pvc/data-away-0", f"--timeout={PATIENCE}s")
    site.back_up()
    site.lab.moorings("node", "poweroff", "host-2")
    site.kubectl("wait", "node/host-2", "--for=condition=Ready=Unknown", f"--timeout={PATIENCE}s")
    site.describe(hosts=[successor])
    site.kubectl("scale", "statefulset", "grown", "--replicas", "0")
    site.moorings("apply", "--allow-data-loss")
    site.kubectl("delete", "pvc", "data-grown-0", "--ignore-not-found", f"--timeout={PATIENCE}s")
    site.volume("restore", "--from-namespace", "kube-system", "--latest", "--claim", "data-grown-0")
    site.kubectl("scale", "statefulset", "grown", "--replicas", "1")
    note(site, "alone", "grown")
    assert notes(site, "grown") == ["before", "after", "restored", "alone"]
