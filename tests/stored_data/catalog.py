"""The releases, and the samples that each of them has to have."""

from dataclasses import dataclass

RELEASES = {
    "0.1.0": "94d2a0b",
    "0.2.0": "06c70b10",
    "0.3.0": "700cb9c1",
    "0.4.0": "f66192ca",
    "0.5.0": "a12a3490",
}
"""The commit of each release, oldest first"""


@dataclass(frozen=True)
class Sample:
    """Stored data that every release writes from `since` on.

    writer: its module in `writers`. formats: the names in `moorings_core.base.release.FORMATS` that it stands for.
    """

    name: str
    since: str
    writer: str
    formats: tuple[str, ...] = ()

    @property
    def releases(self) -> list[str]:
        """The releases that have written it, oldest first."""
        releases = list(RELEASES)
        return releases[releases.index(self.since) :]


SAMPLES = {
    sample.name: sample
    for sample in (
        Sample("server-sqlite", "0.1.0", "server", ("sqlite", "pki")),
        Sample("server-etcd", "0.1.0", "server", ("etcd",)),
        Sample("backup", "0.1.0", "server", ("backup",)),
        Sample("node-credentials", "0.1.0", "server", ("pki",)),
        Sample("ca-rotation", "0.2.0", "server", ("pki",)),
        Sample("lab", "0.1.0", "lab", ("lab", "faults")),
        Sample("address-journal", "0.1.0", "lab", ("cni",)),
        Sample("volumes", "0.1.0", "lab", ("csi",)),
        Sample("volume-move", "0.2.0", "lab"),
        Sample("gateway-fragments", "0.2.0", "lab", ("gateway",)),
        Sample("backend-swap", "0.3.0", "lab"),
        Sample("applied-settings", "0.3.0", "lab"),
        Sample("wireguard-key", "0.3.0", "lab"),
        Sample("dns-standby", "0.4.0", "lab"),
        Sample("last-known", "0.5.0", "lab", ("recovery",)),
        Sample("ranges", "0.5.0", "lab"),
        Sample("upstream-move", "0.5.0", "lab"),
        Sample("lab-like-gce", "0.3.0", "like_gce", ("lab",)),
        Sample("lab-like-aws", "0.3.0", "like_aws", ("lab",)),
        Sample("ceph", "0.3.0", "ceph"),
        Sample("backups", "0.3.0", "backups", ("recovery",)),
        Sample("health-baseline", "0.4.0", "backups"),
        Sample("cloud-intents", "0.2.0", "api_records"),
        Sample("inventory", "0.3.0", "api_records", ("inventory",)),
        Sample("restore-journal", "0.4.0", "api_records", ("recovery",)),
        Sample("grants", "0.4.0", "api_records"),
        Sample("backup-record", "0.5.0", "api_records", ("recovery",)),
        Sample("device-claims", "0.2.0", "host_records", ("dra",)),
        Sample("membership", "0.3.0", "host_records", ("membership",)),
        Sample("bundle", "0.3.0", "host_records", ("bundle",)),
        Sample("hosts-ceph", "0.5.0", "host_records", ("membership",)),
        Sample("lab-kubernetes", "0.5.0", "host_records"),
        Sample("osd-directories", "0.5.0", "osd_directories"),
        Sample("cephfs", "0.3.0", "cephfs_records"),
        Sample("lvm", "0.3.0", "storage_records", ("csi",)),
        Sample("nfs", "0.3.0", "storage_records"),
        Sample("encrypted-pool", "0.3.0", "storage_records", ("csi",)),
        Sample("disk-marks", "0.2.0", "disk_marks"),
        Sample("cloud-tags", "0.2.0", "cloud_marks"),
        Sample("disk-claims", "0.4.0", "cloud_marks"),
    )
}
