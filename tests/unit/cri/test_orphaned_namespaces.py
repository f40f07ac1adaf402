"""A network namespace is removed only if it is certainly the runtime's, and certainly no sandbox's."""

import json
import socket
from pathlib import Path

import pytest

from moorings_core.kubernetes.cri import orphaned_namespaces

FILES = [Path("/state/netns/cni-a"), Path("/state/netns/cni-b")]


def info(*namespaces):
    return json.dumps({"runtimeSpec": {"linux": {"namespaces": [{"type": "pid"}, *namespaces]}}})


def test_a_namespace_that_no_sandbox_names_is_unclaimed():
    infos = [info({"type": "network", "path": "/state/netns/cni-a"}), info({"type": "network"}), info()]
    assert orphaned_namespaces.unclaimed(FILES, infos) == FILES[1:]


@pytest.mark.parametrize("unreadable", ["", "{}", '{"runtimeSpec": null}'])
def test_a_sandbox_that_does_not_tell_may_own_any(unreadable):
    assert orphaned_namespaces.unclaimed(FILES, [info(), unreadable]) == []


@pytest.mark.parametrize("is_under_state", [True, False])
def test_only_the_runtimes_own_directory_is_searched(tmp_path, is_under_state):
    file = tmp_path / "netns/cni-a"
    file.parent.mkdir()
    file.touch()
    config = json.dumps({"stateDir": str(tmp_path), "netnsMountsUnderStateDir": is_under_state})
    with socket.socket(socket.AF_UNIX) as runtime:
        runtime.bind(str(tmp_path / "s"))
        runtime.listen()
        assert orphaned_namespaces.mounted(config, tmp_path / "s") == ({file} if is_under_state else set())
