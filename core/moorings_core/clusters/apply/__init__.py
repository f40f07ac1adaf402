"""`moorings apply` and `diff`: compare a cluster file with a running cluster (plan.py), then check and follow the plan (execution.py).

Nothing is remembered between runs: what is left to do is read from the cluster. Labs add their own steps by a `Site`.
"""
