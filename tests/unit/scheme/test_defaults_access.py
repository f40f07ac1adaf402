"""What Secrets get that a client left out."""

from moorings_core.kubernetes.apis import rest
from moorings_core.ports.objects import Resource

SECRETS = Resource("", "v1", "secrets", "Secret", True)


def test_string_data_is_merged_into_data_and_dropped():
    secret = {"metadata": {"name": "x"}, "data": {"a": "b2xk", "b": "a2VwdA=="}, "stringData": {"a": "new"}}
    rest.set_defaults(SECRETS, secret)
    assert secret == {"metadata": {"name": "x"}, "type": "Opaque", "data": {"a": "bmV3", "b": "a2VwdA=="}}


def test_a_secret_without_string_data_is_unchanged():
    secret = {"metadata": {"name": "x"}}
    rest.set_defaults(SECRETS, secret)
    assert secret == {"metadata": {"name": "x"}, "type": "Opaque"}
