"""`moorings apply` and `diff`: compare a cluster file with a running cluster (`plan`), then check and follow the plan (`execution`).

`differences` finds what has to happen: `change_plan` compares two files, and `drift` compares a cluster with its own stored file.
`rolling_restart` applies the settings that servers and agents read only as they start.
Nothing is remembered between runs: what is left to do is read from the cluster. Labs add their own steps by a `Site`.
"""
