"""The journal and the directory of captures keep the newest."""

from pathlib import Path

import pytest

from moorings_labs import journal
from moorings_labs.instruments.captures import files
from moorings_labs.layout import ROOT, Layout


@pytest.fixture
def layout(tmp_path, monkeypatch):
    monkeypatch.setenv(ROOT, str(tmp_path))
    (tmp_path / "lab").mkdir()
    return Layout("lab", 1)


def test_the_journal_drops_its_oldest_entries(layout, monkeypatch):
    monkeypatch.setattr(journal, "MAX_FILE_BYTES", 500)
    for time in range(100):
        journal.append(layout, "load", "two\nlines", at=time)
    assert 500 <= sum(file.stat().st_size for file in layout.root.glob("journal*.jsonl")) <= 2 * (500 + 100)
    assert journal.read(layout, since=95) == [journal.Entry(time, "load", "two\nlines") for time in range(95, 100)]


def test_a_cut_line_costs_no_other_entry(layout):
    (layout.root / journal.FILE).write_text('{"time": 1, "sou')
    journal.append(layout, "power", "on")
    assert [entry.text for entry in journal.read(layout)] == ["on"]


def test_the_journal_does_not_bring_a_removed_lab_back(layout):
    layout.root.rmdir()
    journal.append(layout, "power", "on")
    assert journal.read(layout) == []
    assert not layout.root.exists()


def test_pruning_spares_running_captures_and_other_files(layout, monkeypatch):
    monkeypatch.setattr(files, "MAX_KEPT_FILES", 1)
    with files.create(layout, "running") as running:
        directory = Path(running.name).parent
        (directory / "0-mine.pcapng").touch()
        for title in ("a", "b", "c", "pod/d"):
            files.create(layout, title).close()
    assert [path.stem.partition("-")[2] for path in sorted(directory.iterdir())] == ["mine", "running", "c", "pod_d"]
