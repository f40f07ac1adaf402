"""The reachability matrix as a value: look-up, assertions, table."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import get_args

from moorings_core.base.terminal.output import UNLIMITED, aligned

from .destinations import parse_port, split_port
from .result import Outcome

Key = tuple[str, str] | tuple[str, str, str | int]
MAX_LISTED = 20


@dataclass(frozen=True, slots=True)
class Cell:
    """One probe. port: `tcp/80`, `udp/53` or `icmp`."""

    source: str
    destination: str
    port: str
    address: str
    outcome: Outcome

    def __str__(self) -> str:
        return f"{self.source} -> {self.destination} {self.port}: {self.outcome}"


@dataclass(frozen=True, slots=True, repr=False)
class Matrix:
    """The result of `Cluster.reachability`. It is true if every probe reached its destination.

    Attributes:
        cells: The outcome of each probe. `matrix[source, destination, port]` looks one up.
        aliases: The full names behind each name or selector that the caller gave.
    """

    cells: tuple[Cell, ...]
    aliases: Mapping[str, set[str]]

    def select(self, source: str = "*", destination: str = "*", port: str | int = "*") -> list[Cell]:
        """Return the cells that match a source, destination and port, where "*" matches all.

        Args:
            source: The name of a source, or a selector that was given to `reachability`.
            destination: The same for a destination. It may end in ":PORT" if `port` is "*".
            port: A port such as 80, "udp/53" or "icmp".

        Raises:
            KeyError: No cell matches. This keeps a typo from passing a test.
        """
        if port == "*":
            destination, own_port = split_port(destination)
            port = own_port or "*"
        words = set() if port == "*" else {str(word) for word in parse_port(port) if word}
        cells = [
            cell
            for cell in self.cells
            if self._means(source, cell.source) and self._means(destination, cell.destination) and words <= set(cell.port.split("/"))
        ]
        if not cells:
            raise KeyError(f"{source} -> {destination} on port {port} was not probed")
        return cells

    def assert_all(self, outcome: Outcome = "reached", but: Mapping[Key, Outcome] | None = None) -> None:
        """Assert that all probes have the given outcome.

        Args:
            outcome: "reached", "refused" or "dropped".
            but: The exceptions, keyed by `(source, destination)` or `(source, destination, port)`. Later entries win.

        Raises:
            AssertionError: A probe has another outcome. The message includes the table.
            KeyError: An exception matches no probe.
            ValueError: An outcome is not "reached", "refused" or "dropped".
        """
        __tracebackhide__ = True
        expectations = dict.fromkeys(self.cells, outcome)
        for key, exception in (but or {}).items():
            expectations |= dict.fromkeys(self.select(*key), exception)
        if typos := set(expectations.values()) - set(get_args(Outcome)):
            raise ValueError(f"{typos.pop()!r} is not a valid outcome: expected reached, refused or dropped")
        if surprises := [f"{cell}, expected {expected}" for cell, expected in expectations.items() if cell.outcome != expected]:
            raise AssertionError(
                "\n".join([f"{len(surprises)} of {len(self.cells)} probes differ", *surprises[:MAX_LISTED], "", str(self)])
            )

    def __getitem__(self, key: Key) -> str:
        """Return the outcome of the matching cells; different ones are joined, as in `dropped+reached`."""
        return "+".join(sorted({cell.outcome for cell in self.select(*key)}))

    def __iter__(self) -> Iterator[Cell]:
        return iter(self.cells)

    def __bool__(self) -> bool:
        return all(cell.outcome == "reached" for cell in self.cells)

    def __repr__(self) -> str:
        return self.text()

    def text(self, width: int = UNLIMITED) -> str:
        """Return a table for each port. Destinations that don't fit into `width` columns continue in another table."""
        return "\n\n".join(self._table(port, width) for port in dict.fromkeys(cell.port for cell in self.cells))

    def _table(self, port: str, width: int) -> str:
        outcomes = {(cell.source, cell.destination): cell.outcome for cell in self.cells if cell.port == port}
        sources = dict.fromkeys(source for source, _ in outcomes)
        destinations = dict.fromkeys(destination for _, destination in outcomes)
        rows = [[port, *destinations], *([source, *(outcomes[source, name] for name in destinations)] for source in sources)]
        return _split_table([[word.removeprefix("default/") for word in row] for row in rows], width)

    def _means(self, text: str, name: str) -> bool:
        return name in self.aliases[text] if text in self.aliases else text == "*" or f"/{name}".endswith(f"/{text}")


def _split_table(rows: list[list[str]], width: int) -> str:
    lines = aligned(rows)
    if max(map(len, lines)) <= width or len(rows[0]) <= 2:
        return "\n".join(lines)
    middle = len(rows[0]) // 2 + 1
    left = [row[:middle] for row in rows]
    right = [[row[0], *row[middle:]] for row in rows]
    return f"{_split_table(left, width)}\n\n{_split_table(right, width)}"
