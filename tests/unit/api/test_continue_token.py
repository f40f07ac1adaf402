"""Continue tokens: what upstream's DecodeContinue accepts of its own comes back, all else is a BadRequest."""

import base64

import pytest

from moorings_core.kubernetes.api.reading import continue_token
from moorings_core.ports.errors import BadRequest


@pytest.mark.parametrize("place", [(7, "/registry/pods/a/b"), (0, "ü")])
def test_a_token_is_read_as_it_was_written(place):
    assert continue_token.decode(continue_token.encode(*place)) == place


@pytest.mark.parametrize("content", [b"5", b"null", b"[1]", b'["1", "a"]', b"[1, 2]", b'[-1, "a"]', b'{"rv": 1}', b"\xff"])
def test_a_token_of_another_form_is_refused(content):
    with pytest.raises(BadRequest, match=r"^invalid continue token: continue key is not valid: "):
        continue_token.decode(base64.urlsafe_b64encode(content).decode())


def test_what_is_no_base64_is_named_by_its_place():
    with pytest.raises(BadRequest, match="illegal base64 data at input byte 2"):
        continue_token.decode("ab!")
