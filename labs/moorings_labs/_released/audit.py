"""`moorings_labs.audit` is another name of `leak_check`."""

import sys

from moorings_labs import leak_check

sys.modules[__name__] = leak_check
