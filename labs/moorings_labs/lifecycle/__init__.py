"""Whole labs: checks, creates, inspects, changes and removes them. Every step is idempotent.

Start at `lab_lifecycle`. `preflight` and the modules `*_needs` check the machine first, and `machine_watch` when nodes are late.
`api_readiness`, `storage_readiness` and `convergence` wait for parts of a new lab, and `manifests` applies its workloads.
`add_remove_node`, `lab_site` and `upgrade` change a running lab, `lab_status` inspects it, and `removal` deletes its files.
"""
