"""Metadata services of clouds are asked only on the clouds' own machines: elsewhere somebody else may have that address.

SDKs look there for credentials when they find none nearer. Sources: "Identify EC2 instances" in the documentation of AWS;
google.auth.compute_engine._metadata, detect_gce_residency_linux.
"""

import os
from pathlib import Path

from moorings_core.kernel import proc_files

FIRMWARE = Path("/sys/class/dmi/id")
SWITCHES = {"Google": "NO_GCE_CHECK", "Amazon": "AWS_EC2_METADATA_DISABLED"}
"""By the maker of a machine, as its firmware says: the variable by which the SDKs of that cloud leave the service alone"""


def spare_foreign_metadata_services() -> None:
    """Set the variables that are not set, for clouds that this machine is not of. Has to be called before an SDK is imported."""
    makers = {proc_files.read(FIRMWARE / name).decode(errors="replace") for name in ("sys_vendor", "product_name", "bios_version")}
    for maker, variable in SWITCHES.items():
        if not any(maker.lower() in text.lower() for text in makers):
            os.environ.setdefault(variable, "true")
