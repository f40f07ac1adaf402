"""The grammar of the names of pods, workloads and Services: [NAMESPACE/]KIND/NAME, with kubectl's words for the kinds."""

import re
from dataclasses import dataclass

SPELLINGS = {
    "pod": ("po", "pods"),
    "deploy": ("deployment", "deployments", "deployment.apps", "deployments.apps"),
    "sts": ("statefulset", "statefulsets", "statefulset.apps", "statefulsets.apps"),
    "ds": ("daemonset", "daemonsets", "daemonset.apps", "daemonsets.apps"),
    "job": ("jobs", "job.batch", "jobs.batch"),
    "svc": ("service", "services"),
}
KINDS = {word: kind for kind, words in SPELLINGS.items() for word in (kind, *words)}
SELECTOR_SIGNS = frozenset("=!(,")
_REFERENCE = re.compile(rf"(?:(?P<namespace>[a-z0-9-]+)/)?(?P<kind>{'|'.join(map(re.escape, KINDS))})/(?P<name>.+)")


@dataclass(frozen=True, slots=True)
class Reference:
    """An object of the cluster, or the pods of a label selector."""

    namespace: str
    kind: str
    """a key of SPELLINGS"""
    name: str

    def __str__(self) -> str:
        return f"{self.namespace}/{self.kind}/{self.name}"

    @property
    def is_selector(self) -> bool:
        """Whether the name is a label selector."""
        return not SELECTOR_SIGNS.isdisjoint(self.name)


def parse(text: str, namespace: str = "default") -> Reference | None:
    """Return what a text refers to, or None for a bare name."""
    if match := _REFERENCE.fullmatch(text):
        reference = Reference(match["namespace"] or namespace, KINDS[match["kind"]], match["name"])
        if reference.kind == "pod" or not reference.is_selector:  # in service/tier=db, the prefix is the label's
            return reference
    reference = Reference(namespace, "pod", text)
    return reference if reference.is_selector else None
