"""Reads what `moorings cluster report` writes."""

import tarfile


def files_of(path):
    """Return the texts in an archive, by their names below its folder."""
    with tarfile.open(path) as archive:
        return {member.name.removeprefix("moorings-report/"): archive.extractfile(member).read().decode() for member in archive}
