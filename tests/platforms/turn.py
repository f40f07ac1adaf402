"""Prints the platform that CI runs for this submission."""

import os

from tests.gates.catalog import PLATFORMS

if __name__ == "__main__":
    print(PLATFORMS[int(os.environ.get("MOORINGS_TEST_OFFSET", "0")) % len(PLATFORMS)])
