"""The generated test of plans: `python -m tests.harms`.

Whatever worked before a change and fails after it was named in the plan, and the plan names no loss that does not happen.

- judge: that rule, as a pure function
- subjects: the fields, parameters and backends that the product declares
- table, values/: another value and a slip for each of them, or why labs can't try it
- changes, documents: the changes that follow from both, and their cluster files
- scenes, manifests/, observers/: the workloads, and how they are seen to work
- outside: the servers outside the cluster
- stage, trials: a lab with a scene, and a series of changes on such labs
"""
