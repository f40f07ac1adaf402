"""Released modules that have no single successor; the others are in `moorings_core.base.compatibility.moved_modules`.

This folder is on the package's path: `engine.py` here is `moorings_labs.engine`. Nothing in moorings imports from here.
"""
