"""Volumes that drivers would not unstage when their last pod ended: a file beside the staging directory of each, until it is done.

The pod does not wait for that. Source: the kubelet, whose reconciler unmounts devices apart from pods.
"""

import glob
import json
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.log import get_logger

log = get_logger(__name__)
FILE = "left_staged.json"


@dataclass(frozen=True, slots=True)
class Left:
    """A staged volume that no pod uses."""

    driver: str
    handle: str
    staging: str
    attached: bool


def note(left: Left) -> None:
    """Remember a volume. Raises OSError."""
    directory = Path(left.staging).parent
    directory.mkdir(parents=True, exist_ok=True, mode=0o750)
    atomic_files.write(directory / FILE, json.dumps(asdict(left)).encode())


def forget(staging: str) -> None:
    """Forget a volume, if it is remembered: it was unstaged, or staged for another pod."""
    (Path(staging).parent / FILE).unlink(missing_ok=True)


def all_below(root: Path) -> list[Left]:
    """Return what is remembered below the kubelet's directory."""
    return list(_read(root))


def _read(root: Path) -> Iterator[Left]:
    for name in glob.iglob(f"plugins/kubernetes.io/csi/*/*/{FILE}", root_dir=root):
        try:
            yield Left(**json.loads((root / name).read_bytes()))
        except FileNotFoundError:
            continue
        except (ValueError, TypeError) as error:
            log.error("staged volume not known: its file can't be read", file=name, error=str(error))
