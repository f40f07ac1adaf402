"""Released modules that have no single successor; the others are in `moorings_core.base.compatibility.moved_modules`.

This folder is on the package's path: `engine.py` here is `moorings_labs.engine`. The same holds for `nodes`, `commands` and the package
`storage`. Others, such as `kubectl_calls`, supply the released names of modules that have changed, and are loaded when such a name is used.
They call into labs, so they can't be in core.
"""
