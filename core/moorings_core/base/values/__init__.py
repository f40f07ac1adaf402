"""Scalar values in API objects: quantities, names, the string formats of schemas.

There is one module for each type of value, such as `quantity`, `durations`, `names`, `string_formats` and `cron`.
Values are read as Kubernetes reads them. Pure; nothing here knows a kind.
"""
