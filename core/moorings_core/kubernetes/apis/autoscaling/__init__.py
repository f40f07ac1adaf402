"""The API group autoscaling: `horizontalpodautoscaler`."""
