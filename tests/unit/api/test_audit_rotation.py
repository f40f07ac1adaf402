"""Rotation of the audit log deletes only the files that it has written."""

from moorings_core.api.audit.audit_log import AuditLog, LogFile


def test_files_with_similar_names_are_neither_deleted_nor_counted(tmp_path):
    for name in ("audit-0.log", "audit-2026-01-02T03-04-05.000.log", "audit-incident.log"):
        (tmp_path / name).write_text("foreign")
    log = AuditLog(None, LogFile(tmp_path, bytes_most=1, keep=2))
    for number in range(5):
        log._write(str(number).encode())
    log.start()
    log.close()
    assert sorted(file.read_text() for file in tmp_path.iterdir()) == ["2", "3", "4", "foreign", "foreign", "foreign"]
