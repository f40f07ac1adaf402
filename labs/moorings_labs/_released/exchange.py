"""`moorings_labs.exchange` is another name of `swap`."""

import sys

from moorings_labs import swap

sys.modules[__name__] = swap
