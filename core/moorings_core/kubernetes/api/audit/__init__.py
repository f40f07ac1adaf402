"""Audit logging: `policy` decides what is recorded, `request_stages` follows a request, `events` encodes its events.

`audit_log` writes the files.
"""
