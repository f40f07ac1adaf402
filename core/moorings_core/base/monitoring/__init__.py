"""Prometheus metrics: the registry of sources, histograms, and their formats. Each component defines its own metrics.

`metrics` is the registry, `histogram` and `native_histogram` collect observations, and `metrics_protobuf` encodes them. `problem_watch`
probes something outside the process periodically, and `health_topics` counts problems by topic.
"""
