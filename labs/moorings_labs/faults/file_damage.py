"""`bit-flip` and `truncate` of a file in pods. The damage is permanent, and nothing is restarted."""

import os
import stat
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from moorings_core.base.descriptors import opened
from moorings_core.base.terminal.plan_review import Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_labs import journal
from moorings_labs.lab import Lab
from moorings_labs.node import sandboxes

from .kind import Kind
from .processes import FaultError
from .records import FaultRecord, Pod


@dataclass(frozen=True, slots=True)
class Wound:
    """A place in a file of a pod. descriptor: the file, open for writing."""

    pod: str
    path: str
    descriptor: int
    offset: int

    def __str__(self) -> str:
        return f"{self.path} of {self.pod} at byte {self.offset:,}"


class FileDamage(Kind):
    """Damages one file in each pod, once."""

    unit = "files"
    targets = ("pods",)

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse the fault unless each pod has the file."""
        with _wounds(lab, fault):
            return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Sync the damage, so that it outlasts a power cut."""
        with _wounds(lab, fault) as wounds:
            for wound in wounds:
                file = wound.descriptor
                if fault.kind == "truncate":
                    os.ftruncate(file, wound.offset)
                else:
                    os.pwrite(file, bytes(byte ^ 1 for byte in os.pread(file, 1, wound.offset)), wound.offset)
                os.fsync(file)
                journal.append(lab.layout, "damage", f"{fault.kind} {wound}")
            return len(wounds)

    def is_over(self, lab: Lab, fault: FaultRecord) -> bool:
        """It leaves nothing to heal."""
        return True


def show(lab: Lab, fault: FaultRecord, preview: Preview) -> None:
    """Show what a fault would damage. Raises FaultError."""
    part = "the end of" if fault.kind == "truncate" else "one bit of"
    with _wounds(lab, fault) as wounds:
        losses = [Loss(LossKind.DATA, part, [ObjectName("File", "", str(wound)) for wound in wounds])]
    preview.show(PlanStep(fault.target, f"{fault.kind} {fault.options.file}", Method.LIVE, losses=losses))


@contextmanager
def _wounds(lab: Lab, fault: FaultRecord) -> Iterator[list[Wound]]:
    with ExitStack() as files:
        yield [_wound(lab, fault, pod, files) for pod in fault.pods]


def _wound(lab: Lab, fault: FaultRecord, pod: Pod, files: ExitStack) -> Wound:
    """Of several matches, take the one that was written last, such as the current segment of a log."""
    options = fault.options
    pattern = PurePosixPath(options.file)
    if not pattern.is_absolute() or ".." in pattern.parts:
        raise FaultError(f"--file {options.file[:200]}: expected a path in the container that begins with / and has no ..")
    candidates = []
    for container in sandboxes.containers(lab.layout, pod.node, pod.uid):
        if options.container in ("", container.name):
            with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
                root = files.enter_context(opened(f"/proc/{container.pids[0]}/root"))
                candidates += [(status.st_mtime_ns, names, root) for names, status in _matches(root, pattern.parts[1:])]
    if not candidates:
        raise FaultError(f"--file {options.file[:200]}: pod {pod.name} has no such file with any data; symbolic links are not followed")
    _, names, descriptor = max(candidates)
    for name in names:
        descriptor = files.enter_context(_opened(descriptor, name))
    path = "/" + "/".join(names)
    size = _size(os.fstat(descriptor))
    offset = int(options.offset) if options.offset else size // 2
    if not -size <= offset < size:
        raise FaultError(f"--offset {offset}: {path} of pod {pod.name} has {size:,} bytes")
    try:
        file = files.enter_context(opened(f"/proc/self/fd/{descriptor}", os.O_RDWR))
    except OSError as error:
        raise FaultError(f"{path} of pod {pod.name} can't be changed: {error.strerror}. Name a file in a writable volume") from None
    return Wound(pod.name, path, file, offset % size)


def _matches(place: int, patterns: Sequence[str]) -> Iterator[tuple[tuple[str, ...], os.stat_result]]:
    status = os.fstat(place)
    if not patterns and _size(status):
        yield (), status
    if patterns and stat.S_ISDIR(status.st_mode):
        for name in os.listdir(f"/proc/self/fd/{place}"):
            if name == patterns[0] or fnmatchcase(name, patterns[0]):
                with suppress(FileNotFoundError), _opened(place, name) as child:
                    yield from (((name, *names), status) for names, status in _matches(child, patterns[1:]))


def _size(status: os.stat_result) -> int:
    """The kernel's own files, as in /sys, have a size but no blocks."""
    return status.st_size if stat.S_ISREG(status.st_mode) and status.st_blocks else 0


@contextmanager
def _opened(directory: int, name: str) -> Iterator[int]:
    """A link in a container would be followed from this machine's root."""
    with opened(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=directory) as descriptor:
        yield descriptor
