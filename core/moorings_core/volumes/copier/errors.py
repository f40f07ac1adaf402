"""Why a copy ends."""

import errno

from moorings_core.ports.errors import MooringsError


class CopyFailed(MooringsError):
    """The copy can't succeed as it was asked for; the text says why."""


class TargetFull(CopyFailed):
    """The data does not fit into the target."""


class TargetUnfit(CopyFailed):
    """A round has refused the target before writing to it."""


class TargetTooSmall(TargetUnfit, TargetFull):
    """The target was refused because of its size."""


class CopyInterrupted(MooringsError):
    """The other side has gone; a new copy goes on with what the target has."""


def of_target(error: OSError, path: str) -> CopyFailed:
    """Return the failure for what the target's file system has refused."""
    kind = TargetFull if error.errno in (errno.ENOSPC, errno.EDQUOT) else CopyFailed
    return kind(f"writing {shown(path)} on the new volume: {error.strerror}")


def shown(path: str) -> str:
    """Return a path inside a volume for a message: names may be any bytes."""
    return ascii(f"/{path.removeprefix('./') if path != '.' else ''}")[:300]
