"""The links of a lab can limit, delay and lose packets."""

from __future__ import annotations

from dataclasses import dataclass

RATE_UNITS = {"Gbit": 10**9, "Mbit": 10**6, "kbit": 10**3, "bit": 1}


@dataclass(frozen=True, slots=True)
class LinkProperties:
    """The properties of each direction of a link. A value of 0 means not set.

    Attributes:
        mtu: The largest packet, in bytes.
        rate: The bandwidth, in bits per second.
        delay: The added delay, in seconds.
        jitter: The variation of the delay, in seconds.
        loss: The percentage of packets that are lost.
    """

    mtu: int = 0
    rate: int = 0
    delay: float = 0
    jitter: float = 0
    loss: float = 0

    @property
    def is_shaped(self) -> bool:
        """Whether packets are held back or lost."""
        return bool(self.rate or self.delay or self.jitter or self.loss)

    def combined(self, other: LinkProperties) -> LinkProperties:
        """Return the properties of this link and another in a row."""
        return LinkProperties(
            mtu=min(filter(None, (self.mtu, other.mtu)), default=0),
            rate=min(filter(None, (self.rate, other.rate)), default=0),
            delay=self.delay + other.delay,
            jitter=self.jitter + other.jitter,
            loss=self.loss + other.loss - self.loss * other.loss / 100,
        )

    def __str__(self) -> str:
        unit = next((unit for unit, bits in RATE_UNITS.items() if self.rate >= bits), "bit")
        parts = (
            (self.mtu, f"mtu {self.mtu}"),
            (self.rate, f"rate {self.rate / RATE_UNITS[unit]:g}{unit}"),
            (self.delay, f"delay {self.delay * 1000:g}ms"),
            (self.jitter, f"jitter {self.jitter * 1000:g}ms"),
            (self.loss, f"loss {self.loss:g}%"),
        )
        return ", ".join(text for value, text in parts if value)
