"""`moorings policy suggest`: turns a namespace's flows into the NetworkPolicies that admit them.

`command` gathers the `traffic` and the labels of its `workloads`. `rules` decides what to admit, and `manifests` writes that as YAML.
"""
