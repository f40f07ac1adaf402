import pytest

from moorings_core.base import patience
from moorings_core.base.polling import poll

from .user import LABS, temporary_user


@pytest.fixture
def user():
    """A user whose test has to leave no process, no lab, and no file that the user can't delete."""
    with temporary_user() as user:
        yield user
        poll(lambda: not user.processes(), patience.Deadline(10), 0.1)
        assert user.processes() == {}
        assert list(user.path(LABS).glob("*")) == []
        user.run("rm", "-rf", ".local")
