"""PodSecurity: enforces the levels of the Pod Security Standards in namespaces.

`levels` parses a namespace's labels, `checks`, `baseline` and `restricted` are the checks of the levels, `plugin` runs them.
Source: k8s.io/pod-security-admission.
"""

from .plugin import VALIDATE

__all__ = ["VALIDATE"]
