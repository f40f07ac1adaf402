"""What the collections do beyond being kept: modules of this package register it here, by collection, or by "collection.verb"."""

from __future__ import annotations

from .errors import invalid

PREPARE = {}
"""(cloud, path, resource): checks a resource that is to be made, and fills in what the API does"""
READY = {}
"""(cloud, path, resource): what happens when a resource has been made"""
CHANGED = {}
"""(cloud, path, before, after): checks a change"""
VIEW = {}
"""(cloud, path, resource) -> fields that are computed when it is read"""
GONE = {}
"""(cloud, path, resource): what goes with a deleted resource"""
ACTIONS = {}
"""(cloud, call) -> answer: methods that are no insert, get, list, patch, update or delete"""


def on(table, *names):
    """Register a function in one of the tables."""

    def register(function):
        table.update(dict.fromkeys(names, function))
        return function

    return register


def only(before, after, fields):
    """Check that nothing but these fields changes. Raises GceError."""
    changed = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)} - fields
    if changed:
        raise invalid(f"resource.{min(changed)}", after.get(min(changed)), "The field can't be changed.")


def default(resource, **values):
    """Fill in what a client left out."""
    for key, value in values.items():
        resource.setdefault(key, value)
