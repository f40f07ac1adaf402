"""`moorings_labs.pools` is another name of `load_balancer_pool`."""

import sys

from moorings_labs import load_balancer_pool

sys.modules[__name__] = load_balancer_pool
