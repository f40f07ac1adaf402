"""Runs a script in the virtual machine of tests/vm, on cgroup v2."""

from tests.vm import machine
from tests.vm.__main__ import WITH_CGROUP_V2, WITH_LABS_IN_MEMORY

SECONDS = 1200


def run(script, *kernel_parameters):
    command = [*WITH_CGROUP_V2, *WITH_LABS_IN_MEMORY, "sh", "-c", script]
    return machine.run(command, seconds=SECONDS, memory=4096, counted_time=True, kernel_parameters=kernel_parameters)
