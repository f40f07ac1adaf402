"""Prometheus metrics: the registry of sources, histograms, and their formats. Each component defines its own metrics."""
