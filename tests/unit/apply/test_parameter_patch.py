"""Parameters of `moorings swap` on the command line."""

import click
import pytest

from moorings_core.cli.swap_options import parameter_patch


@pytest.mark.parametrize(
    ("given", "patch"),
    [
        (["outside=true", "pools=[a, b]", "tag=a=b-"], {"outside": True, "pools": ["a", "b"], "tag": "a=b-"}),
        (["bgp.asn=64512", "bgp.peers-"], {"bgp": {"asn": 64512, "peers": None}}),
        (["example.com/size=1", r"tags.example\.com/a=b"], {"example.com/size": 1, "tags": {"example.com/a": "b"}}),
        (["password=010 #x", "day=2026-01-02", "prefix="], {"password": "010 #x", "day": "2026-01-02", "prefix": ""}),
    ],
)
def test_words_become_a_merge_patch(given, patch):
    assert parameter_patch(given) == patch


@pytest.mark.parametrize("given", [["vni"], ["=1"], ["a..b=1"], ["a=["], ["a=.inf"], ["a=&x [*x]"], ["a=1", "a.b=2"], ["a." * 99 + "a=1"]])
def test_mistakes_are_errors_of_usage(given):
    with pytest.raises(click.UsageError, match="--parameter"):
        parameter_patch(given)
