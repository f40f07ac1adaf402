"""What a lab needs before it is created: a store, and for shaped links a suitable kernel."""

import pytest

from moorings_core.config import load_text
from moorings_labs.lab import LabError
from moorings_labs.lifecycle import lab_lifecycle, lab_needs
from moorings_labs.links import queue_rules, shaper

HEAD = "apiVersion: moorings/v1\nkind: Cluster\nlab:\n"
ROUTED = HEAD + "  sites: [{name: branch, link: {delay: 40ms}}]\n  nodes: [{name: edge, switches: [branch]}]\n"
SWITCHED = HEAD + "  nodes: [{name: edge, link: {delay: 40ms}}]\n"


def test_only_links_on_a_switch_need_br_netfilter(monkeypatch, tmp_path):
    monkeypatch.setattr(shaper.netem, "is_available", lambda: False)
    monkeypatch.setattr(queue_rules.programs, "find", lambda name: name)
    monkeypatch.setattr(queue_rules.sysctl, "ROOT", tmp_path)
    lab_needs.require(load_text(ROUTED))
    assert "br_netfilter is not loaded" in lab_needs.shaping_refusal(load_text(SWITCHED))


async def test_a_single_server_is_refused_an_etcd_that_nobody_starts(monkeypatch, tmp_path):
    monkeypatch.setenv("MOORINGS_LAB_ROOT", str(tmp_path))
    with pytest.raises(LabError, match="a lab with one server starts no etcd"):
        await lab_lifecycle.up("single", "server: {store: {backend: etcd}}", 1, begun=pytest.fail)
    external = "server: {store: {backend: etcd, parameters: {endpoints: ['http://192.0.2.5:2379']}}}\n"
    lab_needs.require_store(load_text(external + "lab: {nodes: [{name: only, roles: [server]}]}"))
