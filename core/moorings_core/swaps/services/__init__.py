"""Swaps of the service proxy: `steps` leads them in the server. `node` runs the proxies, and tests them with `probe` and `pod_path`."""
