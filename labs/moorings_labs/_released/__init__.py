"""Modules that scripts of release 94d2a0b import. This folder is on the package's path: `images.py` here is `moorings_labs.images`.

A module with one successor puts that in its own place in `sys.modules`, so that setting one of its constants still has an effect.
Nothing in moorings imports from here. Source: the Python reference, "The import system", 5.4 Loading.
"""
