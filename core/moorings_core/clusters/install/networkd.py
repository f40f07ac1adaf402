"""Keeps systemd-networkd from deleting the pod network's routes and rules when it restarts, as it does at each upgrade of systemd.

Source: networkd.conf(5).
"""

from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.config import installation

STATE = Path("/run/systemd/netif/state")
"""Exists where systemd-networkd runs"""
SETTINGS = b"""\
# Written by `moorings install agent`: the pod network has routes and rules of its own.
[Network]
ManageForeignRoutes=no
ManageForeignRoutingPolicyRules=no
"""


def drop_in() -> Path:
    """Return the file with the settings."""
    return installation.UNITS.with_name("networkd.conf.d") / "moorings.conf"


def protect_routes() -> None:
    """Write the settings for networkd's next start; a restart now could cut the host off. Raises OSError."""
    if STATE.exists():
        directory = drop_in().parent
        directory.mkdir(exist_ok=True)
        directory.chmod(0o755)  # networkd does not run as root
        atomic_files.write(drop_in(), SETTINGS, 0o644)
