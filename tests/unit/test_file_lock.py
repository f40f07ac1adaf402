"""Locks belong to an open file, so one process can play both sides."""

import pytest

from moorings_core.base.file_lock import exclusive, shared, try_exclusive


def test_an_exclusive_lock_lasts_for_its_block_and_keeps_the_content(tmp_path):
    path = tmp_path / "lock"
    with exclusive(path, create=True):
        path.write_text("holder")
    with path.open() as other:
        with exclusive(path, create=True):
            assert not try_exclusive(other)
        assert try_exclusive(other)
        assert other.read() == "holder"


def test_shared_locks_exclude_only_an_exclusive_one(tmp_path):
    with shared(tmp_path), shared(tmp_path), pytest.raises(BlockingIOError), exclusive(tmp_path, wait=False):
        pass
