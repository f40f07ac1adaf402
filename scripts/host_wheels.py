"""Fills the wheel cache for every backend, so that tests which create a cluster in a lab need no package index."""

import sys

from moorings_core.clusters.bundles import building
from moorings_core.clusters.bundles.wheels import BundleError
from moorings_core.config.needs import all_needs
from moorings_labs.like import host_wheels

if __name__ == "__main__":
    try:
        host_wheels.fetch(building.bundled_extras(declared.need for declared in all_needs()))
    except BundleError as error:
        sys.exit(f"setup: {error}")
