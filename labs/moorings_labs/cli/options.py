"""Released names of options that are now in core."""

from moorings_core.base.compatibility.moved_modules import names_moved_to
from moorings_core.base.values.durations import seconds_of

UNITS = {unit: seconds_of(f"1{unit}") for unit in "smhd"}  # part of the released interface
__getattr__ = names_moved_to("moorings_core.cli.options", "moorings_core.cli.move_options")
