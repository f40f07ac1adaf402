"""The lists of upstream's specs, and what a run of them says."""

from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.config import cluster_file
from moorings_core.ports.cluster import Timing
from tests.conformance import images, lists, programs
from tests.conformance.__main__ import _sample, chosen, told
from tests.conformance.lists import LAB, MORE, PASSING, QUICK, SKIP, SLOW, WIDE_LAB, lab_of, lines, sample, skipped, skips, untried
from tests.conformance.suite import Outcome


def test_ci_runs_specs_that_are_known_to_pass():
    assert lines(QUICK)
    assert lines(QUICK) <= lines(PASSING)


def test_groups_that_pass_whole_stay_whole():
    whole = {"api-machinery": 100, "architecture": 1, "auth": 27, "cli": 17, "instrumentation": 4, "network": 47}
    assert {group: sum(line.startswith(f"[sig-{group}]") for line in lines(PASSING)) for group in whole} == whole


def test_a_focus_chooses_by_name_and_the_list_chooses_what_it_lists():
    names = ["[a] one", "[a] two", "[b] one"]
    assert chosen(names, r"\[a\]", {"[b] one"}) == ["[a] one", "[a] two"]
    assert chosen(names, "", {"[b] one"}) == ["[b] one"]


def test_a_listed_spec_that_upstream_does_not_have_is_an_error():
    with pytest.raises(SystemExit, match=r"\[c\] gone"):
        chosen(["[a] one"], "", {"[a] one", "[c] gone"})


def test_a_run_counts_what_passed_failed_and_was_not_run():
    ended = {"a": Outcome("passed", 1.0), "b": Outcome("failed", 9.0), "c": Outcome(), "d": Outcome("timedout", 2.0)}
    assert told(ended, slowest=1) == [
        "    failed  b",
        "   not run  c",
        "  timedout  d",
        "      9.0s  b",
        "4 specs: 1 passed, 2 failed, 1 not run",
    ]


def test_a_lab_with_upstream_s_timers_is_otherwise_unchanged():
    fast = cluster_file.load_file(LAB)
    patient = cluster_file.load_text(lists.with_upstream_timers(LAB))
    assert patient == replace(fast, timing=Timing(), lab=replace(fast.lab, profile="default"))


def test_each_skipped_spec_has_a_reason():
    assert all(reason for reason, _ in skips(SKIP.read_text()))
    cloud, here = "[sig-apps] reboots [Provider:gce]", "[sig-apps] counts"
    assert skipped([cloud, here]) == {cloud: "They need a cloud, or machines of one"}
    assert not skipped(lines(MORE))
    assert not skipped(["[sig-autoscaling] keeps the range over two stabilization windows"])
    assert untried([cloud, here, "[sig-apps] passes"], {"[sig-apps] passes"}) == [here]


def test_specs_for_several_nodes_a_zone_have_a_lab_with_them():
    zones = "[sig-network] Traffic Distribution should route traffic"
    wide = ["correctly between pods on multiple nodes when using PreferClose", "to an endpoint on the same node or fall back to same zone"]
    assert {lab_of(f"{zones} {which}") for which in wide} == {WIDE_LAB}
    assert lab_of(f"{zones} to an endpoint in the same zone when using PreferClose") == LAB
    assert not [name for name in lines(QUICK) if lab_of(name) != LAB], "CI has time for one lab"


def test_a_sample_has_quick_specs_and_is_the_same_for_one_commit():
    names = {f"spec {number}" for number in range(100)} | {"long [Slow]", "alone [Serial]", "scales for minutes [Feature:HPA]"}
    assert sample(names, 10, "a") == sample(names, 10, "a") != sample(names, 10, "b")
    assert set(sample(names, 1000, "a")) == {name for name in names if "[" not in name}


def test_ci_samples_no_spec_that_took_more_than_a_minute():
    assert lines(SLOW) <= lines(MORE) | lines(PASSING)
    drawn = set(_sample(len(lines(MORE))))
    assert drawn
    assert not drawn & lines(SLOW)


@pytest.mark.parametrize("listed", [QUICK, PASSING, MORE], ids=lambda file: file.stem)
def test_a_run_builds_the_programs_that_its_images_hold(listed, tmp_path, monkeypatch):
    sources = {images.UPSTREAM / "nonewprivs"}
    monkeypatch.setattr(images, "_owned_by_root", lambda directory: directory)
    monkeypatch.setattr(images, "_program", Path)
    monkeypatch.setattr(images, "_with_libraries", dict)
    monkeypatch.setattr(images.agnhost_registry, "files", lambda *_: {})
    monkeypatch.setattr(images.image_archive, "write_archive", lambda _, image: sources.update(image.files.values()))
    list(images.write(tmp_path, lines(listed)))
    held = {source.name for source in sources if source.parent == images.UPSTREAM}
    assert {"agnhost"} < held <= {*programs.ALWAYS, *programs.additional(lines(listed))}
