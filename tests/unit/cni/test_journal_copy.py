"""A journal that is cut short is completed from its copy in memory; a stale copy is ignored."""

import os
from unittest import mock

import pytest

from moorings_cni.journal import Journal

ENTRIES = [{"boot": "a"}, {"add": 1}, {"add": 2}]


@pytest.fixture
def files(tmp_path):
    journal = Journal(tmp_path / "journal", tmp_path / "copy")
    journal.rewrite(ENTRIES[:2])
    journal.append(ENTRIES[2])
    return tmp_path / "journal", tmp_path / "copy"


def test_nothing_is_lost_wherever_the_journal_is_cut(files):
    for size in reversed(range(files[0].stat().st_size)):
        os.truncate(files[0], size)
        assert Journal(*files).load() == ENTRIES
    files[0].unlink()
    assert Journal(*files).load() == ENTRIES


def test_a_release_that_keeps_no_copy_is_believed(files):
    Journal(files[0]).rewrite([{"boot": "a"}, {"add": 2}])
    assert Journal(*files).load() == [{"boot": "a"}, {"add": 2}]


def test_a_copy_that_cannot_be_written_fails_no_pod(tmp_path):
    journal = Journal(tmp_path / "journal", tmp_path / "missing" / "copy")
    journal.rewrite(ENTRIES[:2])
    journal.append(ENTRIES[2])
    assert journal.load() == ENTRIES


def test_appends_reach_a_new_file_whose_directory_could_not_be_synced(tmp_path):
    journal = Journal(tmp_path / "journal")
    journal.rewrite(ENTRIES[:1])
    with mock.patch("os.fsync", side_effect=[None, OSError("the disk fails")]), pytest.raises(OSError, match="the disk fails"):
        journal.rewrite(ENTRIES[:2])
    journal.append(ENTRIES[2])
    assert journal.load() == ENTRIES
