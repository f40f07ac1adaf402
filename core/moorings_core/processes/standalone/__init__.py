"""Backends under another project's API server and kubelet, as the Helm chart runs them; docs/guides/chart.md is the user's view.

The cluster file is stored and swapped as in a cluster of moorings. `controller` does the server's part and `node` the agent's.
`values` turns the chart's values into that file and into swaps, `uninstall` has the nodes clean up, `status` serves probes and metrics.
`network` adds what the pod network needs without an agent. `moves` runs the controllers of volume moves.
"""
