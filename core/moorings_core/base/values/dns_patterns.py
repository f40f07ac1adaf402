"""DNS names that may begin with `*.`, which stands for one or more labels. All are in lower case and without the last dot."""

from collections.abc import Container, Iterator

WILDCARD = "*."
MAX_NAME = 253


def parents(name: str) -> Iterator[str]:
    """Yield the domains that a name is below, the longest first."""
    while name := name.partition(".")[2]:
        yield name


def is_within(name: str, domain: str) -> bool:
    """Whether a name is a domain or below it."""
    return name == domain or name.endswith(f".{domain}")


def best_match(patterns: Container[str], name: str) -> str:
    """Return the name itself if it is among the patterns, else the longest wildcard that matches it, else ""."""
    if name in patterns:
        return name
    return next((WILDCARD + domain for domain in parents(name) if WILDCARD + domain in patterns), "")


def rewritten(name: str, pattern: str, target: str) -> str:
    """Return what a matching rewrite makes of a name; "" if it is a result already, as with *.example to *.eu.example."""
    if not target.startswith(WILDCARD):
        return "" if name == target else target
    if target.endswith(pattern[1:]) and name.endswith(target[1:]):
        return ""
    return name.removesuffix(pattern[1:]) + target[1:]
