"""What the scheduler knows of a pod on a node (upstream's PodInfo)."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.ports.objects import Key

from .affinity_terms import AffinityTerm
from .pod_resources import PodResources


class PodInfo(NamedTuple):
    """A pod that counts on a node: bound, assumed or nominated."""

    key: Key
    node: str
    resources: PodResources
    labels: Mapping[str, str]
    terminating: bool
    priority: int = 0
    claims: Sequence[str] = ()
    """Names of the claims that it uses, in its own namespace"""
    nominated: bool = False
    """Whether it is only nominated: resources are reserved for it while its victims terminate"""
    terms: Sequence[AffinityTerm] = ()
    """Its pod affinity and anti-affinity terms"""
