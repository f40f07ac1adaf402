"""The plugins with state of their own (`framework.py`), in the order in which they run."""

from collections.abc import Callable, Sequence

from .dynamic_resources.plugin import DynamicResources
from .framework import Handle, Plugin

PLUGINS: Sequence[Callable[[Handle], Plugin]] = (DynamicResources,)
