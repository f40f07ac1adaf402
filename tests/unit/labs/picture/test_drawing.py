"""Pictures of cluster files, read back as XML, and the limits of the pages."""

import itertools
import re
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner

from moorings_core.config import load_text, with_lab
from moorings_labs.cli.graph import graph
from moorings_labs.faults.records import FaultRecord
from moorings_labs.picture import dashboard_page, drawing, scene, timeline_page
from moorings_labs.picture.timeline_entries import Entry
from moorings_testing import node, pod

FILES = {
    "default": "",
    "one switch": "lab: {nodes: [{count: 50}]}",
    "five racks": "lab: {racks: {count: 5, spines: 3, nodes: 10}}",
    "mixed": """
lab:
  racks: {count: 2, spines: 4, nodes: 1}
  sites: [{name: branch, link: {delay: 20ms}}]
  switches: [{name: dmz}, {name: inner}, {name: storage}]
  routers: [{name: r1, switches: [switch, dmz]}, {name: r2, switches: [dmz, inner]}]
  nodes: [{name: server, roles: [server]}, {prefix: edge, count: 2, switches: [branch, storage]}]
  hosts: [{name: client, switches: [dmz]}]
""",
}


def scene_of(text=""):
    return scene.of_file(load_text(with_lab(text)))


def boxes_of(svg):
    boxes = {}
    for card in svg.findall("*[@data-device]"):
        x, y = map(float, re.findall(r"-?\d+", card.get("transform")))
        size = card.find("{*}rect").attrib
        boxes[card.get("data-device")] = (x, y, x + float(size["width"]), y + float(size["height"]))
    return boxes


@pytest.mark.parametrize("name", FILES)
def test_every_device_and_link_is_drawn_and_no_card_hides_another(name):
    subject = scene_of(FILES[name])
    svg = ElementTree.fromstring(drawing.document(subject))
    boxes = boxes_of(svg)
    assert boxes.keys() == {device.name for device in subject.topology.devices}
    assert [path.get("data-link") for path in svg.findall("{*}path")] == [link.name for link in subject.topology.links]
    for left, top, right, bottom in boxes.values():
        assert 0 <= left < right <= float(svg.get("width")) < 1800
        assert 0 <= top < bottom <= float(svg.get("height"))
    for a, b in itertools.combinations(boxes.values(), 2):
        assert a[2] <= b[0] or b[2] <= a[0] or a[3] <= b[1] or b[3] <= a[1]


def test_a_second_interface_passes_no_card():
    svg = ElementTree.fromstring(drawing.document(scene_of(FILES["mixed"])))
    x, y, step, lane, far_x, far_y, _ = map(float, re.findall(r"\d+", svg.find("*[@data-link='edge-1:storage']").get("d")))
    for (x1, y1), (x2, y2) in itertools.pairwise([(x + step, y), (x + step, lane), (far_x, lane), (far_x, far_y)]):
        for left, top, right, bottom in boxes_of(svg).values():
            assert max(x1, x2) < left or right < min(x1, x2) or max(y1, y2) < top or bottom < min(y1, y2)


def test_markup_and_control_characters_leave_the_file_well_formed():
    fault = FaultRecord("f1", "loss", "<script>&\x1b\ud800", links=("node-1:switch",))
    svg = ElementTree.fromstring(drawing.document(replace(scene_of(), faults=[fault])))
    assert "<script>&\ufffd\ufffd" in "".join(svg.itertext())


def test_the_manual_shows_what_graph_prints():
    result = CliRunner().invoke(graph, ["-f", "two-racks"])
    manual = Path(__file__).parents[4] / "docs/images/two-racks.svg"
    assert result.output == manual.read_text(), "moorings graph -f two-racks > docs/images/two-racks.svg"


def test_a_large_cluster_keeps_what_is_failing_in_view():
    nodes = [node(f"sim-{number}") for number in range(300)]
    pods = [pod(f"web-{number}", node="sim-1", ready=True) for number in range(300)]
    nodes[-1]["status"]["conditions"] = []
    pods[-1]["status"] = {"phase": "Failed", "reason": "Evicted"}
    page = dashboard_page.render(replace(scene_of(), objects={"nodes": nodes, "pods": pods}), 0)
    assert {"sim-299", "100 more"} <= boxes_of(page.find(".//svg")).keys()
    assert page.find(".//circle").get("data-pod") == "web-299"
    assert {"Evicted", "and 200 more"} <= set(page.find(".//*[@id='pods']").itertext())


def test_a_timeline_covers_its_test_and_says_what_it_drops():
    entries = [
        Entry(50, "load", "", "of an earlier test"),
        Entry(50, "fault", "f1", "reaches into the test", end=101),
        *[Entry(102, "logs", "", "noise")] * 510,
    ]
    page = timeline_page.render(scene_of(), entries, 110, [], timeline_page.Failure("test_mine", 100, 101, 105, "boom", ""))
    assert "of an earlier test" not in page
    assert "reaches into the test" in page
    assert "logs: the first 10 entries" in page
