"""HorizontalPodAutoscaler: scales workloads by resource, custom and external metrics.

`resync_loop` is the controller. `horizontal` reconciles one autoscaler, with `metrics`, `replica_calculator` and `scaling_behavior`.
Metrics are read from the APIs that metrics-server and adapters serve; replicas are calculated from them and limited by spec.behavior;
scales and statuses are written. Nothing here measures anything. Source of behaviour: upstream pkg/controller/podautoscaler.
"""

from .resync_loop import AutoscalerController

__all__ = ["AutoscalerController"]
