"""`moorings doctor -f`: what a cluster file needs, and the command that installs it."""

import os
import platform

import pytest

from moorings_labs.host import doctor
from moorings_labs.lifecycle import cluster_needs


def needed(text):
    return {check.name for check in cluster_needs.checks(text, "cluster.yaml") if check.needed}


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("gateway: {backend: haproxy}", {"haproxy"}),
        ("network: {backend: routed, parameters: {bgp: {asn: 1}}}", {"bird"}),
        ("cloud: {backend: metal, parameters: {bgp: {asn: 1}}}", {"bird"}),
        ("services: {backend: ebpf}", {"ebpf"}),
        ("services: {backend: ipvs}", {"ip_vs"}),
        ("storage: [{name: a, backend: btrfs}, {name: b, backend: gce}]", {"btrfs", "gce"}),
        ("cloud: {backend: libvirt}", {"libvirt"}),
        ("lab: {simulation: {stages: [/stages]}}", {"stages"}),
    ],
)
def test_a_file_needs_what_it_chooses(text, names):
    assert needed(text) - needed("") == names


def test_only_an_open_lab_needs_slirp4netns(monkeypatch):
    monkeypatch.setenv("MOORINGS_LAB_EGRESS", "closed")
    assert "slirp4netns" not in needed("lab: {egress: open}")
    monkeypatch.delenv("MOORINGS_LAB_EGRESS")
    assert needed("") - needed("lab: {egress: closed}") == {"slirp4netns", "tun"}


def test_a_file_that_up_refuses_fails():
    (finding,) = doctor.examine(cluster_needs.checks("lab: {nodes: [{roles: [server]}, {memory: 512}]}", "cluster.yaml")[-1:])
    assert finding.is_error and "did you mean 512Mi" in finding.text


@pytest.mark.parametrize(
    ("release", "command"),
    [
        ({"ID": "ubuntu", "ID_LIKE": "debian"}, "sudo apt-get install --no-remove --no-install-recommends bird2 strace"),
        ({"ID": "fedora"}, "sudo dnf install bird strace"),
        ({"ID": "arch"}, "# install with your package manager what Debian calls: bird2 strace"),
    ],
)
def test_the_install_command_is_that_of_the_distribution(monkeypatch, release, command):
    monkeypatch.setattr(platform, "freedesktop_os_release", lambda: release)
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    assert doctor.install_commands([check for check in doctor.all_checks() if check.name in ("bird", "strace", "sctp")])[0] == command
