"""Why an allocation ends without an answer."""

from collections.abc import Sequence


class AllocationError(Exception):
    """A claim or class can't be evaluated. Claims of one shape share results, so the claim is known by its index, not by its name."""

    def __init__(self, text: str, claim: int | None = None) -> None:
        super().__init__(text)
        self._text, self._claim = text, claim

    def message(self, claims: Sequence[str]) -> str:
        """Return upstream's message; claims are "namespace/name"."""
        return self._text if self._claim is None else f"claim {claims[self._claim]}{self._text}"


class SearchTooLong(Exception):
    """The search has used up its steps."""
