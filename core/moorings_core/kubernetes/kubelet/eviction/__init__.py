"""Node-pressure eviction: `signals` reads what is left of the node, `thresholds` and `ranking` decide (pure), `manager` evicts.

Source: upstream's pkg/kubelet/eviction.
"""
