"""Rotation of the audit log keeps files within their size, and deletes only those that it has written."""

import errno

from moorings_core.kubernetes.api.audit.audit_log import AuditLog, LogFile


def test_files_with_similar_names_are_neither_deleted_nor_counted(tmp_path):
    for name in ("audit-0.log", "audit-2026-01-02T03-04-05.000.log", "audit-incident.log"):
        (tmp_path / name).write_text("foreign")
    log = AuditLog(None, LogFile(tmp_path, bytes_most=1, keep=2))
    for number in range(5):
        log._write(str(number).encode())
    log.start()
    log.close()
    assert sorted(file.read_text() for file in tmp_path.iterdir()) == ["2", "3", "4", "foreign", "foreign", "foreign"]


def write_batch(log, lines):
    log._waiting.extend(lines)
    log.start()
    log.close()


def contents(directory):
    return [file.read_bytes() for file in sorted(directory.iterdir())]


def test_a_batch_is_spread_over_files_and_only_a_single_event_exceeds_the_size(tmp_path):
    log = AuditLog(None, LogFile(tmp_path, bytes_most=8))
    write_batch(log, [b"one\n", b"two\n", b"three\n", b"a very long one\n", b"4\n", b"5\n"])
    assert contents(tmp_path) == [b"one\ntwo\n", b"three\n", b"a very long one\n", b"4\n5\n"]
    assert (log.written, log.lost) == (6, 0)


def test_only_the_unwritten_part_of_a_batch_counts_as_lost(tmp_path, monkeypatch):
    def fail():
        raise OSError(errno.ENOSPC, "No space left on device")

    log = AuditLog(None, LogFile(tmp_path, bytes_most=8))
    monkeypatch.setattr(log, "_put_aside", fail)
    write_batch(log, [b"one\n", b"two\n", b"three\n"])
    assert contents(tmp_path) == [b"one\ntwo\n"]
    assert (log.written, log.lost) == (2, 1)
