"""What the agent records of a volume that a pod uses; vol_data.json beside the target has the same fields."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class PublishedVolume:
    """A volume that a pod has, or is getting, or must still be rid of."""

    driver: str
    handle: str
    pv: str
    pod_uid: str
    block: bool
    target: str
    staging: str
    """One for each volume; handles are not: two drivers may give the same"""
    inline: bool = False
    attached: bool = False
    bare: bool = False
    """The driver has published it and mounts nothing at the target: there its word is all there is"""
    refused: bool = False
    """The driver has refused to stage it, and nothing of it is here: there is nothing for the driver to undo"""
