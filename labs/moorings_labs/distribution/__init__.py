"""The one seam between a lab and the cluster on it. Tools ask `Lab.distribution`, and need not know which cluster that is.

`own` is moorings' core, and defines what can be asked. `upstream` is that of `lab.kubernetes`, and `installed` is a cluster that the
user has put on the lab's bare hosts.
"""

from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.layout import Layout
from moorings_labs.platform_record import Platform

from .own import Distribution


def distribution_of(layout: Layout, config: ClusterConfig, platform: Platform | None) -> Distribution:
    """Return the cluster of a lab. Most labs never need the imports of the other two."""
    if platform and not config.lab.servers:
        from .installed import Installed

        return Installed(layout, config)
    if config.lab.kubernetes.upstream:
        from .upstream import Upstream

        return Upstream(layout, config)
    return Distribution(layout, config)
