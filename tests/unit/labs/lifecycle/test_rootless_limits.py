"""The default storage of rootless labs, and doctor's advice on machines that forbid user namespaces."""

import os

import pytest

from moorings_core.config import load_text
from moorings_core.kernel import sysctl
from moorings_labs.host import rootless_checks
from moorings_labs.lifecycle.rootless_limits import with_default_storage
from moorings_labs.rootless import id_maps, mode


@pytest.mark.parametrize(
    ("text", "backends"),
    [
        ("", ["hostpath"]),
        ("network: {backend: routed}  # no line end", ["hostpath"]),
        ("{network: {backend: routed}}", ["hostpath"]),
        ("network: {backend: routed}\n...\n", ["hostpath"]),
        ("storage: []", []),
        ("storage: [{backend: image}]", ["image"]),
    ],
)
def test_only_a_rootless_lab_that_names_no_storage_gets_hostpath(monkeypatch, tmp_path, text, backends):
    assert with_default_storage(text) == text
    monkeypatch.setattr(mode, "DIRECTORY", tmp_path)
    config = load_text(with_default_storage(text))
    assert [entry.backend for entry in config.storage] == backends
    assert config.network == load_text(text).network


def test_doctor_names_the_sysctls_that_are_in_the_way(monkeypatch, tmp_path):
    values = {"kernel/apparmor_restrict_unprivileged_userns": 1, "kernel/unprivileged_userns_clone": 1, "net/core/wmem_max": 212992}
    for name, value in values.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{value}\n")
    monkeypatch.setattr(sysctl, "ROOT", tmp_path)
    monkeypatch.setattr(os, "geteuid", lambda: 54321)
    monkeypatch.setattr(id_maps, "FILES", {"newuidmap": tmp_path / "subuid"})
    lines = [line for check in rootless_checks.join_and_check() if check.probe() for line in check.setup if "sysctl" in line]
    assert [line.split()[3] for line in lines] == ["kernel.apparmor_restrict_unprivileged_userns=0", "net.core.wmem_max=4194304"]


def test_ranges_that_only_getsubids_knows_count(tmp_path, monkeypatch):
    monkeypatch.setattr(id_maps, "FILES", {"newuidmap": tmp_path / "subuid", "newgidmap": tmp_path / "subgid"})
    monkeypatch.setenv("PATH", str(tmp_path))
    assert "subuid has no range" in id_maps.missing_range()
    (tmp_path / "getsubids").write_text('#!/bin/sh\n[ "$1" != -g ] && echo "0: $1 2147483648 65536"\n')
    (tmp_path / "getsubids").chmod(0o755)
    assert "subgid has no range" in id_maps.missing_range()
