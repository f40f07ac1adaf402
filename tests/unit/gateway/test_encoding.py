"""Users' text can't leave its place in HAProxy's maps and commands, and changes lead to the files of a fresh start."""

import re

from hypothesis import given
from hypothesis import strategies as st

from moorings_gateway.haproxy.maps import Maps
from moorings_gateway.haproxy.slots import Slots
from moorings_gateway.routing_table import Changes, RoutingTable

TEXT = st.text(st.characters(codec="utf-8") | st.sampled_from("\"'\\\n\r ;#%[]{}$<"), max_size=12)
LISTENER = {"name": "l", "hostname": "", "protocol": "HTTP", "valid": True}
FRONTEND = {"frontends": [{"name": "f", "port": 80, "nodePort": 28000, "listeners": [LISTENER]}]}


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


def follow(table, maps, name, fragment):
    table.update(name, fragment, changes := Changes())
    return maps.follow(table, changes)


@given(st.lists(rules(TEXT, TEXT), max_size=3))
def test_a_command_has_its_words_and_no_sign_that_haproxy_reads(found):
    for command in follow(RoutingTable(), Maps(Slots()), "r", {"rules": found}):
        assert re.fullmatch(r"add map \w+\.map [^\s;\\#<\"]+ [^\s;\\#<\"]+", command)
        outside_of_strings = re.sub(r"d?'[^']*'", "", command.split()[-1])
        assert not command.startswith("add map rules") or re.fullmatch(r"[-{}\[\]=,0-9]*", outside_of_strings)


@given(
    st.lists(st.tuples(st.sampled_from("xyz"), st.lists(rules(st.just("t"), st.sampled_from(["/", "/a", "/ä"])), max_size=2)), max_size=8)
)
def test_the_commands_of_changes_lead_to_the_maps_of_a_fresh_start(updates):
    table, maps = RoutingTable(), Maps(Slots())
    follow(table, maps, "g", FRONTEND)
    running = {(name, line.split()[0]): line.split()[1] for name, text in maps.files().items() for line in text.splitlines()}
    for name, found in updates:
        for verb, _, file, key, *value in map(str.split, follow(table, maps, name, {"rules": found})):
            assert ((file, key) in running) == (verb != "add")
            running.pop((file, key), None)
            if value:
                running[file, key] = value[0]
    fresh, fresh_maps, changes = RoutingTable(), Maps(Slots()), Changes()
    for name, fragment in {"g": FRONTEND, **{name: {"rules": found} for name, found in updates}}.items():
        fresh.update(name, fragment, changes)
    fresh_maps.follow(fresh, changes)
    assert running == {(name, line.split()[0]): line.split()[1] for name, text in fresh_maps.files().items() for line in text.splitlines()}
