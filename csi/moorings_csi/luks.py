"""LUKS2 on top of any block device, by cryptsetup. All functions block; callers serialize them per volume.

The device alone says whether it is formatted, so it may move between nodes. Before luksFormat, a mark is written to the first block
behind the header. The last step overwrites that block through the mapping. A device with the mark therefore never held data, and is
formatted again. Users of the volume can't forge the mark, because they don't control the ciphertext.

`mapping` identifies a volume's use on this kernel: the nodes of a lab share one. Source: cryptsetup(8), LUKS2 on-disk format 1.1.
"""

import hashlib
import os
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.config.needs import missing_program
from moorings_core.kernel import block_devices, device_mapper
from moorings_core.kernel.parent_death_signal import tied

from . import direct_io, encryption, mkfs, udev_rule
from .direct_io import BLOCK
from .encryption import HEADER
from .errors import FailedPrecondition, StorageError, Unavailable
from .failpoints import failpoint
from .needs import CRYPTSETUP

log = get_logger(__name__)
MAGIC = b"LUKS\xba\xbe"
MARK = b"moorings: luksFormat has begun here and has not ended\n".ljust(BLOCK, b"\0")
WRONG_PASSPHRASE = 2
"""cryptsetup's exit code"""
TIMEOUT = 120
_DERIVING = threading.Semaphore(4)
"""Each key derivation takes 64 MiB"""


def problem() -> str:
    """Return why this machine can't encrypt volumes, or ""."""
    if not device_mapper.is_available():
        return "encrypted volumes need the device-mapper, which this kernel lacks (CONFIG_BLK_DEV_DM, CONFIG_DM_CRYPT)"
    return missing_program(CRYPTSETUP)


@contextmanager
def unlocked(device: Path, mapping: str, secrets: Mapping[str, str], derivation: str, *, discard: bool) -> Iterator[Path]:
    """Yield the plaintext device, formatting a blank device first. It stays open unless it was opened here and the body fails.

    With derivation "" the volume is not encrypted, and `device` is yielded. Raises InvalidRequest, FailedPrecondition, Unavailable.
    """
    if not derivation:
        yield device
        return
    is_formatted = _is_formatted(device)
    plaintext = find(mapping)
    if plaintext is not None and is_formatted and device_mapper.lower_devices(plaintext) == {device.stat().st_rdev}:
        yield plaintext
        return
    close(mapping)  # left by an interrupted format, or on a device that was detached since
    passphrase = encryption.passphrase(secrets)
    try:
        if not is_formatted:
            _format(device, passphrase, derivation)
        plaintext = _open(device, mapping, passphrase, discard=discard)
        if not is_formatted:
            _finish_format(plaintext)
        yield plaintext
    except BaseException:
        if find(mapping) is not None:
            device_mapper.remove(_name(mapping))
        raise


def find(mapping: str) -> Path | None:
    """Return the plaintext device of an open volume, or None."""
    return device_mapper.find(_name(mapping))


def require_open(mapping: str) -> Path:
    """Return the plaintext device. Raises FailedPrecondition."""
    plaintext = find(mapping)
    if plaintext is None:
        raise FailedPrecondition("the encrypted volume is not staged on this node")
    return plaintext


def grow(mapping: str) -> Path:
    """Let an open volume fill its backing device, and return the plaintext device. Needs no passphrase."""
    plaintext = require_open(mapping)
    _cryptsetup("resize", _name(mapping))
    return plaintext


def close(mapping: str) -> None:
    """Remove the mapping and its key from the kernel, if there is one. Raises FailedPrecondition while it is in use."""
    if find(mapping) is not None and not device_mapper.remove(_name(mapping)):
        raise FailedPrecondition(f"the encrypted volume is in use: {device_mapper.NODES / _name(mapping)} is still open")


def _name(mapping: str) -> str:
    return f"{device_mapper.LUKS_PREFIX}{hashlib.sha256(mapping.encode()).hexdigest()[:32]}"


def _is_formatted(device: Path) -> bool:
    """Return False for a device that may be formatted. Raises FailedPrecondition for one with other data."""
    size = block_devices.size(device)
    if size < HEADER + mkfs.BLANK_CHECK:
        raise FailedPrecondition(f"{device} has {size} bytes, too few for LUKS, whose header takes {HEADER >> 20} MiB")
    if direct_io.read(device, HEADER, BLOCK) == MARK:
        return False
    if direct_io.read(device, 0, BLOCK).startswith(MAGIC):
        return True
    start = [(offset, mkfs.BLANK_CHECK) for offset in range(0, HEADER + 1, mkfs.BLANK_CHECK)]
    samples = [(offset, BLOCK) for offset in direct_io.sample_offsets(size)]
    if not all(direct_io.is_zero(direct_io.read(device, offset, length)) for offset, length in (*start, *samples)):
        raise FailedPrecondition(f"the volume is to be encrypted, but {device} has data and no LUKS header; refusing to overwrite it")
    return False


def _format(device: Path, passphrase: str, derivation: str) -> None:
    if reason := problem():
        raise FailedPrecondition(reason)
    if block_devices.is_read_only(device):
        raise FailedPrecondition(f"{device} has no LUKS header yet, and is attached read-only")
    log.info("formatting a volume with LUKS", device=str(device))
    with direct_io.writing(device) as descriptor:
        direct_io.write(descriptor, HEADER, MARK)
    failpoint("luks.marked")
    # luksFormat fills the area of the key slots with random data; 1 MiB holds four slots.
    layout = ("--type", "luks2", "--offset", str(HEADER // block_devices.SECTOR), "--luks2-keyslots-size", "1M")
    cipher = ("--cipher", "aes-xts-plain64", "--key-size", "512")
    _cryptsetup("luksFormat", *layout, *cipher, *encryption.DERIVATIONS[derivation], str(device), passphrase=passphrase)
    failpoint("luks.formatted")


def _open(device: Path, mapping: str, passphrase: str, *, discard: bool) -> Path:
    options = ["--type", "luks", "--disable-keyring"]  # with the key in the keyring, `resize` would ask for the passphrase
    options += ["--allow-discards"] if discard else []
    options += ["--readonly"] if block_devices.is_read_only(device) else []
    udev_rule.install()
    _cryptsetup("open", *options, str(device), _name(mapping), passphrase=passphrase)
    failpoint("luks.opened")
    return require_open(mapping)


def _finish_format(plaintext: Path) -> None:
    """Make the volume look blank to those who check before mkfs: blocks that were never written decrypt to noise."""
    with direct_io.writing(plaintext) as descriptor:
        direct_io.write(descriptor, BLOCK, bytes(mkfs.BLANK_CHECK - BLOCK))
        for offset in direct_io.sample_offsets(block_devices.size(plaintext)):
            direct_io.write(descriptor, offset, bytes(BLOCK))
        os.fsync(descriptor)
        direct_io.write(descriptor, 0, bytes(BLOCK))
    failpoint("luks.finished")


def _cryptsetup(action: str, *arguments: str, passphrase: str = "") -> None:
    program = programs.find("cryptsetup")
    if program is None:
        raise FailedPrecondition(problem())
    command = tied([program, action, "--batch-mode", *(("--key-file", "-") if passphrase else ()), *arguments])
    environment = device_mapper.tool_environment()
    try:
        with _DERIVING:
            result = programs.run(command, input=passphrase.encode(), env=environment, timeout=TIMEOUT, check=False)
    except programs.ProgramTimeout:
        raise Unavailable(f"cryptsetup {action} did not finish within {TIMEOUT} s") from None
    if result.returncode == WRONG_PASSPHRASE and action == "open":
        raise FailedPrecondition(
            f"wrong key: the {encryption.PASSPHRASE} in the Secret does not open this volume. "
            "The volume was not changed; restore the passphrase that it was created with"
        )
    if result.returncode:
        raise StorageError(f"cryptsetup {action}: {' '.join(result.stderr.split())}")
