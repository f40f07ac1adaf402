"""`moorings backends` shows what the installed backends declare."""

import json

import pytest
from click.testing import CliRunner
from tests.support.packages import importable, install

from moorings_core.cli.backends import backends
from moorings_core.config.backends import UnknownBackend


def printed(*words):
    done = CliRunner().invoke(backends, words, catch_exceptions=False)
    assert done.exit_code == 0, done.output
    return done.output


def test_each_backend_is_listed_in_its_section_with_a_meaning():
    rows = json.loads(printed("-o", "json"))["backends"]
    listed = {(row["section"], row["name"]) for row in rows}
    assert {("server.store", "sqlite"), ("network", "vxlan"), ("services", "nftables"), ("storage", "image")} <= listed
    assert [row["name"] for row in rows if row["meaning"] == "declares nothing"] == []


def test_a_parameter_has_its_place_in_the_file_its_type_and_its_default():
    parameters = {row["name"]: row for row in json.loads(printed("image", "-o", "json"))["parameters"]}
    row = parameters["fsType"]
    assert (row["path"], row["type"], row["default"]) == ("storage[].parameters", "ext4 or xfs or btrfs", "ext4")


def test_a_name_that_several_sections_have_is_shown_for_each():
    lines = printed("none").splitlines()
    assert {"services.parameters:", "cloud.parameters: none takes none"} <= set(lines)
    assert any(line.startswith("podSockets ") for line in lines)


def test_an_unknown_name_is_refused_with_the_installed_ones():
    with pytest.raises(UnknownBackend, match=r"'vxln'.*vxlan"):
        printed("vxln")


@pytest.mark.parametrize("name", ["metal", "routed"])
def test_the_table_does_not_repeat_fields_that_have_their_own_rows(name):
    assert ["bgp", "mapping"] in [line.split()[:2] for line in printed(name).splitlines()]
    assert "{asn, nodeASNs" in printed(name, "-o", "json")


def test_entry_points_that_cannot_work_are_named(tmp_path):
    entries = "[moorings.backends]\ndns.lost = misspelt:DNS\nservices.dns.astray = stray:DNS\ndns.timed = stray:DNS\n"
    source = "from moorings_core.ports.parameters import *\nDNS = Declaration([Parameter('ttl', 'number', 'a')], implementation='stray')"
    install(tmp_path, "stray", source, entries)
    with importable(tmp_path):
        listing = printed()
        assert "timed takes none" in printed("timed")
    assert "can't be used: see `moorings backends lost`" in listing
    assert listing.count("warning:") == 1
    assert "the entry point services.dns.astray is ignored" in listing
