"""Users' text can't leave its place in HAProxy's maps and commands."""

import re

from hypothesis import given
from hypothesis import strategies as st

from moorings_gateway.haproxy.maps import Maps
from moorings_gateway.haproxy.slots import Slots
from moorings_gateway.routing_table import Changes, RoutingTable

TEXT = st.text(st.characters(codec="utf-8") | st.sampled_from("\"'\\\n\r ;#%[]{}$<"), max_size=12)


def rules(text, paths):
    return st.fixed_dictionaries(
        {
            "route": text,
            "hosts": st.lists(st.tuples(st.just("f"), st.sampled_from(["", "a.test", "*.test"]) | text), max_size=2, unique=True),
            "pathType": st.sampled_from(["Exact", "Prefix", "Regex"]),
            "path": paths,
            "order": st.lists(st.uuids().map(str), min_size=1, max_size=1),
            "backends": st.just([]),
            "conditions": st.lists(st.fixed_dictionaries({"source": st.just("header"), "name": text, "value": text}), max_size=1),
        }
    )


@given(st.lists(rules(TEXT, TEXT), max_size=3))
def test_a_command_has_its_words_and_no_sign_that_haproxy_reads(found):
    table, changes = RoutingTable(), Changes()
    maps = Maps(Slots(), table, ())
    table.update("r", {"rules": found}, changes)
    for command in maps.follow(table, changes.locations):
        assert re.fullmatch(r"add map \w+\.map [^\s;\\#<\"]+ [^\s;\\#<\"]+", command)
        outside_of_strings = re.sub(r"d?'[^']*'", "", command.split()[-1])
        assert not command.startswith("add map rules") or re.fullmatch(r"[-{}\[\]=,0-9]*", outside_of_strings)
