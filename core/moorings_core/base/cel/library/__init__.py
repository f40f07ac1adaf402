"""Kubernetes' CEL function libraries, one module per library of upstream's. Importing this package declares them all.

`declare` turns a Python function into a CEL function. The other modules are the libraries, such as `lists`, `strings` and `quantities`.
"""

from . import addresses, authorization, formats, lists, quantities, strings, urls, versions

__all__ = ["addresses", "authorization", "formats", "lists", "quantities", "strings", "urls", "versions"]
