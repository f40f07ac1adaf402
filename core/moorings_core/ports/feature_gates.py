"""The cluster file can enable these upstream feature gates in `server.featureGates`. All others keep upstream's defaults."""

GENERIC_WORKLOAD = "GenericWorkload"
"""The gate for PodGroups, Workloads and gang scheduling."""
FEATURE_GATES = (GENERIC_WORKLOAD,)
