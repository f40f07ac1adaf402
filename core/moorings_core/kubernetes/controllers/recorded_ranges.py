"""The record of the cluster's address ranges, as controllers read it."""

from collections.abc import Iterable

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.ports.ranges import ClusterRanges

from .framework import View, Watch, WorkKey


def watch_record(*keys: WorkKey) -> Watch:
    """Return the watch that `record_in` needs. keys: the work that a change of the record causes."""

    def mapping(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        is_cluster_file = key_of(new or old or {}) == Key(NAMESPACE, NAME)
        return keys if is_cluster_file and recorded_ranges(old) != recorded_ranges(new) else ()

    return Watch(CONFIG_MAPS, mapping)


def record_in(view: View) -> ClusterRanges | None:
    """Return the ranges, or None while they are those of the server's own cluster file."""
    return recorded_ranges(view.get(CONFIG_MAPS, NAME, NAMESPACE))
