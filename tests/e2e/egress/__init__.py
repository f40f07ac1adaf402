"""Open labs. Each runs on a `machine` in namespaces of its own, whose only link leads to a `world` that the test made."""
