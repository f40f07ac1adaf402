"""How long a pod is cut off from the outside when the node that holds its egress address loses its link, on metal.

A pod on a third node sends a UDP datagram every 10 ms; the figure is the longest time between two answers.
"""

from __future__ import annotations

import os

from tests.bench.rounds import alternate, compare
from tests.e2e.swaps.egress_lab import egress_lab


def main() -> None:
    """Print the figure."""
    os.environ["MOORINGS_LAB_EGRESS"] = "closed"
    with egress_lab() as lab:
        gaps = alternate({"metal": lab.fail_over})
    compare("Egress address fails over", "s", gaps["metal"], budget="<= 2 s")


if __name__ == "__main__":
    main()
