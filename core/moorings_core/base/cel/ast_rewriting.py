"""AST rewriting: the compiler exports a checked expression, which is changed and loaded again before it is evaluated."""

from __future__ import annotations

from typing import Any

from google.protobuf import any_pb2

from .checked_ast import messages, nodes


class MutableAst:
    """A mutable AST of a compiled expression, as messages (see checked_ast)."""

    def __init__(self, compiled: Any) -> None:
        self._envelope = any_pb2.Any.FromString(compiled.serialize())
        self.message = messages()["Checked"].FromString(self._envelope.value)
        self.last: int = max(node.id for node in nodes(self.root))
        """The highest id of a node"""

    @property
    def root(self) -> Any:
        """The node that is the whole expression."""
        return self.message.root

    def new_id(self) -> int:
        """Return an id for another node."""
        self.last += 1
        return self.last

    def compiled(self, environment: Any) -> Any:
        """Return the expression as it can be evaluated."""
        self._envelope.value = self.message.SerializeToString()
        return environment.deserialize(self._envelope.SerializeToString())


def copied(node: Any) -> Any:
    """Return a copy of a message."""
    made = type(node)()
    made.CopyFrom(node)
    return made
