"""When the rounds of a move end, so that the pods are held."""

import pytest

from moorings_core.volumes.mover.session import converge


@pytest.mark.parametrize(
    ("seconds", "rounds"),
    [
        pytest.param([0.1, 0.1], 1, id="nothing is written"),
        pytest.param([70, 20, 6, 2, 0.6, 0.2, 0.1], 6, id="each is shorter"),
        pytest.param([70, 20, 21, 6, 9, 8, 2, 0.2, 0.1], 8, id="the disk stalls now and then"),
        pytest.param([70, 30, 29, 31, 30, 30], 5, id="the writer is as fast as the copy"),
        pytest.param([70, 30, 60, 30, 60, 30, 60], 5, id="long and short ones alternate"),
    ],
)
async def test_rounds_end_when_little_is_left_or_three_in_a_row_gain_nothing(seconds, rounds):
    left = iter(seconds)

    async def do_round():
        return next(left)

    assert await converge(do_round) == seconds[rounds - 1]
    assert list(left) == seconds[rounds:]
