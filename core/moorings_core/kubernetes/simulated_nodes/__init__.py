"""Simulated nodes: Node objects, their leases and the status of their pods, thousands in one process, with no machine behind them.

It speaks only the Kubernetes API, so it runs in the server's process and under any other API server. `simulator` joins the parts.
A lifecycle (`pod_rules`, or kwok's `stages`) says purely which step an object takes next, and `driver` writes the steps
that are due in batches. Nothing is kept but in the API. Only a process that simulates nodes imports this package.
"""
