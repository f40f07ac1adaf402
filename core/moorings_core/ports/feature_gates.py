"""Upstream's feature gates that the cluster file can switch on (`server.featureGates`); all others are as upstream's defaults."""

GENERIC_WORKLOAD = "GenericWorkload"
"""PodGroups, Workloads and gang scheduling"""
FEATURE_GATES = (GENERIC_WORKLOAD,)
