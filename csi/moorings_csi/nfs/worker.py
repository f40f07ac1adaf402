"""The process that works on an export: `python -m moorings_csi.nfs.worker ACTION EXPORT OPTIONS DIRECTORY ARGUMENT`.

It is started in a mount namespace of its own, so the mount ends with it however it ends. It prints one `Outcome` as JSON.
"""

import json
import os
import sys
from typing import Literal, TypedDict

from moorings_core.base import programs

from . import directories

Action = Literal["create", "delete", "size", "amend", "scan"]
MOUNT_POINT = "/tmp"
"""Any directory will do in a private namespace, and this one leaves nothing to clean up"""
MOUNT_SECONDS = 30


class Outcome(TypedDict, total=False):
    """size: of a volume that exists. unreachable, refused: why the export can't be mounted, or the action can't be done."""

    size: int | None
    volumes: list[directories.Listed]
    unreachable: str
    refused: str


def perform(action: str, export: str, options: str, name: str, argument: str) -> Outcome:
    """Mount the export and do an action. The argument is JSON: a size to create, or the fields to amend."""
    command = ["mount", "-t", "nfs", "-o", options, "--", export, MOUNT_POINT]
    try:
        programs.run(command, stdout=sys.stderr, stderr=sys.stderr, timeout=MOUNT_SECONDS)
    except programs.ProgramTimeout:
        return Outcome(unreachable=f"the server did not answer within {MOUNT_SECONDS} s")
    except programs.ProgramError:
        return Outcome(unreachable="it can't be mounted")
    os.umask(0o022)
    try:
        root = os.open(MOUNT_POINT, os.O_RDONLY | os.O_DIRECTORY)
        if action == "scan":
            return Outcome(volumes=directories.scan(root))
        if action == "amend":
            return Outcome(size=directories.amend(root, name, json.loads(argument)))
        if action == "delete":
            directories.delete(root, name)
            return Outcome()
        return Outcome(size=directories.create(root, name, int(argument)) if action == "create" else directories.size_of(root, name))
    except directories.NotOurs as error:
        return Outcome(refused=f"{error}; nothing was changed")
    except PermissionError as error:
        return Outcome(refused=f"{error}. With root_squash, the user nobody must be able to write to the exported directory")
    except OSError as error:
        return Outcome(unreachable=str(error))


if __name__ == "__main__":
    print(json.dumps(perform(*sys.argv[1:])), flush=True)
