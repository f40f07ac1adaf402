"""The machine that labs run on: its programs, cgroups and loop devices, what it lacks (`doctor`) and what labs left (`leak_check`)."""
