"""What shaped links need of a kernel without netem."""

from moorings_core.config import load_text
from moorings_labs.lifecycle import lab_needs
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
