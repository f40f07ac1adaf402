"""The kind HorizontalPodAutoscaler: its `strategy`, its `validation` and its printed `columns`."""
