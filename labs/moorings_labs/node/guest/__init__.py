"""Scripts that run inside a bare machine in place of systemd. They import only the standard library and each other.

`service_manager` runs each `service` that `unit_files` describes, and `control` stands in for systemctl and journalctl.
"""
