"""The controllers of Dynamic Resource Allocation: ResourceClaims follow their pods, and device taints evict pods.

Allocating is the scheduler's work, preparing the node's. A pod without claims is never queued here.
"""

from .resourceclaim import ResourceClaimController
from .taint_eviction import DeviceTaintEvictionController

__all__ = ["DeviceTaintEvictionController", "ResourceClaimController"]
