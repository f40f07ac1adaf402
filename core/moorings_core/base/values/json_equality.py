"""Compares values as JSON and CEL do."""


def is_same(a: object, b: object) -> bool:
    """Whether two values are equal. Unlike in Python, true is not 1 and false is not 0."""
    return a == b and isinstance(a, bool) == isinstance(b, bool)
