"""Keeps programs and backends working that were written for an earlier release: import paths, types, arguments and factories.

`moved_modules` maps old import paths to new ones, `backends` adapts old factories, and `port_shims` adds the old `port_types` to the ports.
Every process imports this file, so it loads little. The released modules of labs are in `moorings_labs._released`, because they call
into labs, which core may not import.
"""

import sys
from types import ModuleType

from moorings_core import ports

from .moved_modules import Finder


class _PortsPackage(ModuleType):
    """Extends each port when the import system binds it to its package, so ports neither import this package nor have to load early.

    A finder could not do that, because another one, such as pytest's, may precede it.
    Source: the Python reference, "Submodules" and "Customizing module attribute access".
    """

    def __setattr__(self, name: str, value: object) -> None:
        from .port_shims import extend

        if isinstance(value, ModuleType):
            extend(value)
        super().__setattr__(name, value)


def install() -> None:
    """Make the released names available. It has to run before the first port is imported."""
    sys.meta_path.insert(0, Finder())
    ports.__class__ = _PortsPackage
