"""What the recorder is told, and what it reports."""

from dataclasses import dataclass
from pathlib import Path

from .points import Point


@dataclass(frozen=True, slots=True)
class Plan:
    """program: the compiled filter. count: the packets to keep; 0: all."""

    lab: str
    title: str
    point: Point
    program: bytes
    path: Path
    max_bytes: int
    count: int


@dataclass(slots=True)
class Report:
    """The state of a capture."""

    packets: int = 0
    size: int = 0
    """bytes of the file that are written, in whole blocks"""
    dropped: int = 0
    over_limit: int = 0
    interruptions: int = 0
    vxlan_ports: frozenset[int] = frozenset()

    @property
    def gaps(self) -> list[str]:
        """Why packets are missing, if any are."""
        counts = {
            "dropped by the kernel": self.dropped,
            "not kept because the file is full": self.over_limit,
            "interruptions by a power cycle": self.interruptions,
        }
        return [f"{count} {reason}" for reason, count in counts.items() if count]

    def __str__(self) -> str:
        return ", ".join([f"{self.packets} packets", *(self.gaps or ["none dropped"])])
