"""`moorings_labs.init` is another name of `node_init`."""

import sys

from moorings_labs import node_init

sys.modules[__name__] = node_init
