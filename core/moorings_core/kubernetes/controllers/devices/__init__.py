"""The controllers of Dynamic Resource Allocation: ResourceClaims follow their pods, and device taints evict pods.

`resourceclaim` works with `generated_claims` and `reservations`. `taint_eviction` acts on the `taints` of devices.
Allocating is the scheduler's work, preparing the node's. A pod without claims is never queued here.
"""

from .resourceclaim import ResourceClaimController
from .taint_eviction import DeviceTaintEvictionController

__all__ = ["DeviceTaintEvictionController", "ResourceClaimController"]
