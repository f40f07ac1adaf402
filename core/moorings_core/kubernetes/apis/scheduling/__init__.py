"""The API group scheduling.k8s.io: `priorityclass`, `podgroup` and `workload`. The last two share `group_validation`."""
