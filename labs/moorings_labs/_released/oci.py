"""`moorings_labs.oci` is another name of `oci_runtime`."""

import sys

from moorings_labs import oci_runtime

vars(oci_runtime)["NoProgram"] = oci_runtime.NoOciRuntime
sys.modules[__name__] = oci_runtime
