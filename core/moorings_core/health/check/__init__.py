"""`moorings check`: real traffic and data through any cluster, by the Kubernetes API alone.

`runner` reads the cluster (`survey`), opens a `workspace`, starts `probes` and runs the checks concurrently: `pod_network`, `services`,
`dns`, `policy`, `exposure` and `volumes`. Each is given a `context`. `cleanup` removes the workspace.
"""
