"""Cases that users have reported against rsync and the migration tools built on it."""

import os
import struct

import pytest

from .test_hidden_changes import assert_equal_on_disk
from .writers import MIB

pytestmark = pytest.mark.slow
NO_ID = 0xFFFFFFFF
ACL_ENTRIES = ((1, 7, NO_ID), (2, 7, 999), (4, 5, NO_ID), (16, 7, NO_ID), (32, 5, NO_ID))
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in ACL_ENTRIES)
NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)


def test_acls_capabilities_many_attributes_and_long_names_survive_every_round(source, target, copy):
    name = "я" * 127
    attributes = {f"user.{number:050}": b"x" for number in range(30)} | {"system.posix_acl_access": ACL, "security.capability": NET_RAW}
    for is_final in (False, False, True):
        (source / name).write_bytes(os.urandom(4097))
        for key, value in attributes.items():
            os.setxattr(source / name, key, value)
        (source / name).chmod(0o6775)
        copy.round(str(source), is_final=is_final)
        assert {key: os.getxattr(target / name, key) for key in attributes} == attributes
    assert_equal_on_disk(source, target)


def test_a_sparse_file_larger_than_the_target_fits_and_zeros_replace_its_data(source, target, copy):
    with (source / "lastlog").open("wb", buffering=0) as file:
        for data, is_final in ((b"x" * 5000, False), (bytes(5000), True)):
            os.pwrite(file.fileno(), data, 10 << 30)
            copy.round(str(source), is_final=is_final)
            with (target / "lastlog").open("rb") as copied:
                assert os.pread(copied.fileno(), MIB, 10 << 30) == data


def test_deleted_files_make_room_before_new_ones_are_written(source, target, copy):
    (source / "z-old").write_bytes(os.urandom(24 * MIB))
    copy.round(str(source))
    space = os.statvfs(target)
    filler = os.open(target, os.O_TMPFILE | os.O_WRONLY)
    try:
        os.posix_fallocate(filler, 0, space.f_bavail * space.f_frsize - 8 * MIB)
        (source / "a-new").write_bytes(os.urandom(24 * MIB))
        (source / "z-old").unlink()
        copy.round(str(source), is_final=True)
    finally:
        os.close(filler)
    assert_equal_on_disk(source, target)
