"""`moorings_labs.images` is another name of `image_archive`."""

import sys

from moorings_labs import image_archive

sys.modules[__name__] = image_archive
