"""How many examples a property test draws that needs more than the usual hundred."""

from hypothesis import settings

USUAL = 100


def examples(number, **more):
    """Return the settings; a profile that draws fewer than usual (`make unit`) holds for these tests, too."""
    profile = settings().max_examples
    return settings(max_examples=number if profile >= USUAL else profile, deadline=None, **more)
