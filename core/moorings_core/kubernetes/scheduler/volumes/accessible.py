"""What is accessible from which nodes, for all nodes at once: available volumes, or storage capacities. Pure.

Node selector terms that differ only in the values of their `In` requirements share a table, where nodes and objects with the same values
meet under one number. So a query is a few vector operations for each form of term, however many objects and nodes there are.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import product

import numpy as np
import orjson

from moorings_core.base.component_helpers.node_affinity import matches_term
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers
from moorings_core.kubernetes.scheduler.state.node_domains import Domains
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.ports.objects import Object, labels_of, name_of

# The key that stands for a node's name; of several requirements' values; tables that stay when empty, as the next object needs them
NAME = ""
MAX_COMBINATIONS = 256
KEPT_TABLES = 8

Order = tuple[int, str]


class TermTable:
    """The terms with one set of keys and one rest; an entry is an object's row and the domain of one combination of values."""

    def __init__(self, keys: Sequence[str], rest: Object) -> None:
        self._keys, self._rest, self._domains = keys, rest, Domains(self._value_of)
        self._rows, self._numbers, self._unused = array("q"), array("q"), list[int]()

    def __bool__(self) -> bool:
        """Whether it has an entry."""
        return len(self._rows) > len(self._unused)

    def add(self, row: int, values: Sequence[str]) -> int:
        """Add an entry, and return its place."""
        place = self._unused.pop() if self._unused else len(self._rows)
        self._rows[place : place + 1] = array("q", [row])
        self._numbers[place : place + 1] = array("q", [self._domains.enter("\0".join(values))])
        return place

    def remove(self, place: int) -> None:
        """Remove an entry."""
        self._domains.leave(self._numbers[place])
        self._rows[place] = -1
        self._unused.append(place)

    def rows_at(self, node: Object) -> Integers:
        """Return the rows that are accessible from a node, and perhaps -1."""
        value = self._value_of(node)
        number = -1 if value is None else self._domains.numbers.get(value, -1)
        rows: Integers = np.array(self._rows)[np.array(self._numbers) == number]
        return rows

    def lowest(self, columns: NodeInfoTable, ranks: Integers, count: int) -> Iterator[Integers]:
        """Yield each node's lowest rank, then its second lowest, and so on; ranks: by row, and the last one stands for none."""
        domains = self._domains.refresh(columns.nodes, columns.node_changes)
        own, numbers = ranks[np.array(self._rows)], np.array(self._numbers)
        for _ in range(count):
            lowest = np.full(domains.size + 1, ranks[-1])
            np.minimum.at(lowest, numbers, own)
            yield lowest[domains.column]
            own[own == lowest[numbers]] = ranks[-1]

    def _value_of(self, node: Object) -> str | None:
        labels = labels_of(node)
        values = [name_of(node) if key == NAME else labels[key] for key in self._keys if key == NAME or key in labels]
        return None if len(values) < len(self._keys) or (self._rest and not matches_term(self._rest, node)) else "\0".join(values)


class Accessible:
    """Objects in a fixed order; each has a row while it is there, by which the caller keeps columns of its own."""

    def __init__(self) -> None:
        self.objects: list[Object | None] = []
        self._tables: dict[bytes, TermTable] = {}
        self._known: dict[str, tuple[int, Order, list[tuple[bytes, int]]]] = {}
        self._unused: list[int] = []
        self._order: list[Order] = []
        self._ordered = array("q")
        """The rows in that order"""

    def __bool__(self) -> bool:
        """Whether there is any object."""
        return bool(self._known)

    def put(self, name: str, obj: Object, terms: Sequence[Object] | None, size: int = 0) -> int:
        """Add or replace an object, ordered by size and name, and return its row. terms: of a NodeSelector; None for all nodes."""
        self.remove(name)
        row, order = self._unused.pop() if self._unused else len(self.objects), (size, name)
        self.objects[row : row + 1] = [obj]
        self._order.insert(rank := bisect_left(self._order, order), order)
        self._ordered.insert(rank, row)
        selecting = [{}] if terms is None else [term for term in terms if term.get("matchExpressions") or term.get("matchFields")]
        self._known[name] = row, order, [entry for term in selecting for entry in self._enter(row, term)]
        return row

    def remove(self, name: str) -> int | None:
        """Remove an object and return its row; None if it was not there."""
        if name not in self._known:
            return None
        row, order, entries = self._known.pop(name)
        for form, place in entries:
            self._tables[form].remove(place)
            if not self._tables[form] and len(self._tables) > KEPT_TABLES:
                del self._tables[form]
        rank = bisect_left(self._order, order)
        del self._order[rank], self._ordered[rank]
        self.objects[row] = None
        self._unused.append(row)
        return row

    def near(self, node: Object, allowed: Booleans) -> Iterator[Object]:
        """Yield in order the objects of the allowed rows that are accessible from one node."""
        there = np.zeros(len(allowed) + 1, bool)
        for table in filter(None, self._tables.values()):
            there[table.rows_at(node)] = True
        ordered = np.array(self._ordered)
        return filter(None, map(self.objects.__getitem__, ordered[(there[:-1] & allowed)[ordered]]))

    def first(self, columns: NodeInfoTable, allowed: Booleans, taken: Sequence[Integers] = ()) -> Integers:
        """Return for each node the first allowed row that is accessible there, or -1; taken: earlier results, which are left out."""
        ordered, none = np.append(self._ordered, -1), len(self._ordered)
        ranks, best = np.full(len(allowed) + 1, none), np.full(columns.capacity, none)
        ranks[ordered[:-1]] = np.where(allowed[ordered[:-1]], np.arange(none), none)
        for table in filter(None, self._tables.values()):
            for lowest in table.lowest(columns, ranks, len(taken) + 1):
                for rows in taken:
                    lowest[ordered[lowest] == rows] = none
                np.minimum(best, lowest, out=best)
        first: Integers = ordered[best]
        return first

    def _enter(self, row: int, term: Object) -> list[tuple[bytes, int]]:
        wanted, rest = _split(term)
        form = orjson.dumps([list(wanted), rest])
        if form not in self._tables:
            self._tables[form] = TermTable(list(wanted), rest)
        return [(form, self._tables[form].add(row, values)) for values in product(*wanted.values())]


def _split(term: Object) -> tuple[dict[str, Sequence[str]], Object]:
    """Return the values that a term's `In` requirements allow, by key, and a term of its other requirements."""
    wanted, rest, combinations = dict[str, Sequence[str]](), dict[str, list[Object]](), 1
    for kind in ("matchFields", "matchExpressions"):
        for each in term.get(kind) or ():
            key, values = each["key"] if kind == "matchExpressions" else NAME, each.get("values") or ()
            is_small = combinations == 1 or len(values) == 1 or combinations * len(values) <= MAX_COMBINATIONS
            if each["operator"] == "In" and values and key not in wanted and is_small and (key or each["key"] == "metadata.name"):
                wanted[key], combinations = values, combinations * len(values)
            else:
                rest.setdefault(kind, []).append(each)
    return wanted, rest
