"""The annotations with which a Service chooses its addresses in `metal`. They are outside it, because a declaration imports no backend."""

ADDRESSES = ("moorings.dev/load-balancer-ips", "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs")
POOL = ("moorings.dev/address-pool", "metallb.io/address-pool", "metallb.universe.tf/address-pool")
"""Annotations of the same meaning, ours first. Source: MetalLB's documentation, "Usage"; the last is the name before 0.13.10"""
