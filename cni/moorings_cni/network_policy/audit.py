"""Audit mode: an annotated policy is not enforced, and `moorings flows` reports what it would drop. Pure.

It never reaches the kernel, so the other policies hold exactly as if it did not exist: it neither drops nor allows anything.
"""

from moorings_core.ports.objects import Object, annotations_of

ANNOTATION = "moorings.dev/audit"


def is_audited(policy: Object) -> bool:
    """Whether a policy is in audit mode. With any value but "true" it is enforced."""
    return annotations_of(policy).get(ANNOTATION) == "true"
