"""The chart under SELinux: `python -m tests.vm selinux`."""
