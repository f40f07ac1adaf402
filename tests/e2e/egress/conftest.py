import pytest

from .machine import new_machine
from .world import World


@pytest.fixture
def machine():
    with new_machine() as machine:
        yield machine


@pytest.fixture
def world(machine):
    with World(machine) as world:
        world.start_lan()
        yield world
