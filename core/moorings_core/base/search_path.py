"""Lets root find nft and mkfs after `su` without `--login`, which keeps the user's PATH. Source: su(1)."""

import os
from collections.abc import Mapping


def for_root(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variable PATH with the sbin directories if this process is root's and lacks them, and otherwise nothing."""
    directories = os.get_exec_path(environment)
    if os.geteuid() != 0 or "/usr/bin" not in directories or "/usr/sbin" in directories:
        return {}
    return {"PATH": os.pathsep.join([*directories, "/usr/local/sbin", "/usr/sbin", "/sbin"])}
