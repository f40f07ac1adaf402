"""Raspberry Pi OS boots with `cgroup_disable=memory`. Source: raspberrypi/linux, issue 6980."""

import pytest

from . import emulated, scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(emulated.SECONDS + 300)]


def test_the_boot_parameter_is_named():
    assert emulated.run(scripts.refused("no memory controller", "cgroup_enable=memory"), "cgroup_disable=memory") == 0
