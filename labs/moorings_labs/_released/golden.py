"""`moorings_labs.golden` is another name of `golden_image`."""

import sys

from moorings_labs import golden_image

vars(golden_image)["GoldenError"] = golden_image.GoldenImageError
sys.modules[__name__] = golden_image
