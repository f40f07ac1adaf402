"""Simulated nodes on an API server in memory."""
