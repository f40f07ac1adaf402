"""Temporary files of two drivers on one pool: neither removes files that the other uses."""

from pathlib import Path
from uuid import uuid4

import pytest

from moorings_csi import pool_filesystem, server
from moorings_csi.errors import StorageError
from moorings_csi.loop_files import LoopFiles
from moorings_csi.temporary_files import temporary_file


def hidden(directory: Path) -> list[str]:
    return sorted(entry.name for entry in directory.iterdir() if entry.name.startswith("."))


def test_temporary_files_of_another_driver_are_kept(tmp_path: Path) -> None:
    with temporary_file(tmp_path, "probe") as used, temporary_file(tmp_path, "template") as also:
        LoopFiles(tmp_path).remove_temporary_files()
        assert hidden(tmp_path) == sorted([used.name, also.name])
    assert hidden(tmp_path) == []


def test_temporary_files_of_a_killed_driver_are_removed(tmp_path: Path) -> None:
    (tmp_path / ".probe-left").touch()
    (tmp_path / "pvc-1").touch()
    LoopFiles(tmp_path).remove_temporary_files()
    assert [entry.name for entry in tmp_path.iterdir()] == ["pvc-1"]


def test_a_temporary_file_is_removed_after_an_error(tmp_path: Path) -> None:
    with pytest.raises(OSError, match="the disk"), temporary_file(tmp_path, "probe"):
        raise OSError("the disk")
    assert hidden(tmp_path) == []


async def test_a_file_in_the_place_of_the_socket_is_kept(tmp_path: Path) -> None:
    (tmp_path / "f").write_text("mine")
    with pytest.raises(StorageError, match="not a socket"):
        await server.serve(tmp_path / "f", [])
    assert (tmp_path / "f").read_text() == "mine"


def test_no_new_file_system_is_mounted_over_volumes(tmp_path: Path) -> None:
    (tmp_path / f"pool/volumes/vol-1-{uuid4()}").mkdir(parents=True)
    other_type = "btrfs" if pool_filesystem.type_of(tmp_path) == "xfs" else "xfs"
    with pytest.raises(StorageError, match="would hide"):
        pool_filesystem.prepare(tmp_path / "pool", other_type, 1 << 30)
