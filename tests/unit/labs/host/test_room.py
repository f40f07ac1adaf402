"""The least room that a lab needs."""

import pytest

from moorings_core.kernel import cgroup_tree
from moorings_labs.host import room


@pytest.mark.parametrize(
    ("file", "limit", "flag"),
    [
        ("memory.max", 150 << 20, "--memory"),
        ("memory/memory.limit_in_bytes", 150 << 20, "--memory"),
        ("pids.max", 25, "--pids-limit"),
        ("pids/pids.max", 25, "--pids-limit"),
    ],
)
def test_a_containers_limit_is_named(tmp_path, monkeypatch, file, limit, flag):
    monkeypatch.setattr(cgroup_tree, "ROOT", tmp_path)
    (tmp_path / file).parent.mkdir(exist_ok=True)
    for enough in ("max", limit * 10):
        (tmp_path / file).write_text(f"{enough}\n")
        assert room.problem() == ""
    (tmp_path / file).write_text(f"{limit}\n")
    assert room.problem().endswith(flag)
