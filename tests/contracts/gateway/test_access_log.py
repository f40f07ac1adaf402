"""The process that appends to the access log."""

import os

import pytest

from moorings_gateway.haproxy import access_log
from moorings_testing import until


@pytest.mark.parametrize("has_perl", [True, False])
async def test_all_lines_are_appended_also_after_the_writer_has_ended(tmp_path, monkeypatch, has_perl):
    if not has_perl:
        monkeypatch.setattr(access_log.programs, "find", lambda name: "")
    path, lines = tmp_path / "access.log", [b"%d %b\n" % (number, b"\xff" * 300) for number in range(10_000)]
    path.write_bytes(b"earlier\n")
    with access_log.AccessLog(path, 1 << 30, 2).opened() as descriptor:
        for line in lines:
            os.write(descriptor, line)
    await until(lambda: path.read_bytes().endswith(lines[-1]))
    assert path.read_bytes().splitlines(keepends=True) == [b"earlier\n", *lines]
