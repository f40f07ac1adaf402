"""Traces as people save them, and replays whose outcome can be worked out on paper."""

import gzip
import io
import json
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.capacity import trace_generator
from moorings_core.capacity.errors import BadInput
from moorings_core.capacity.timeline import MAX_INTERVALS, Peak, Timeline, Waits
from moorings_core.capacity.trace import Row, Trace
from moorings_core.capacity.trace_lines import lines_of
from moorings_core.cli.simulate import command
from moorings_core.ports.errors import MooringsError

HEADER = "time,kind,name,count,cpu,memory,duration,priority\n"
PLAIN = f"{HEADER}0,machine,größe,2,4,8Gi,,\n90,job,web,3,0.5,1Gi,3600,5\n"
ROWS = [
    Row(0, "machine", "größe", 2, (("cpu", 4000), ("memory", 8 << 30))),
    Row(90, "job", "web", 3, (("cpu", 500), ("memory", 1 << 30)), 3600, 5),
]
EXAMPLE = Path(__file__).parents[3] / "labs/examples/trace/day.csv"


def rows(data):
    return list(Trace(lines_of(io.BytesIO(data), "t"), "t"))


def simulate(text, *options, header=HEADER):
    return json.loads(CliRunner().invoke(command, ["-", "-o", "json", *options], input=header + text, catch_exceptions=False).stdout)


@pytest.mark.parametrize(
    "data",
    [
        *(PLAIN.encode(encoding) for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32")),
        gzip.compress(PLAIN.replace("\n", "\r\n").encode("utf-16")),
        PLAIN.replace("\n", "\r").replace(",", "\t").encode(),
        ("sep=;\nOur trace\n\n" + PLAIN.replace(",", ";").replace("0.5", "0,5") + ";;;;\n").encode(),
        PLAIN.replace("90,", "0:01:30,")
        .replace("3600", "1h")
        .replace("0.5", "500m")
        .replace("8Gi", "8 GiB")
        .replace("cpu", " CPU ")
        .encode(),
        b"# gr\xf6\xdfe\n" + PLAIN.encode() + HEADER.encode(),
    ],
)
def test_a_trace_is_the_same_however_it_was_saved(data):
    assert rows(data) == ROWS


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"", "t: no header found"),
        (b"time,kind,cpu\n", "t:1: the header lacks the column memory"),
        (PLAIN.encode("cp1252"), "t:2: this line has characters that are not UTF-8"),
        (gzip.compress(PLAIN.encode())[:-12], "cut short"),
        (gzip.compress(b"x" * 1_000_000), "t:1: the line is longer"),
        (b"PK\x03\x04", "a zip file or a workbook"),
        (f"{PLAIN}5,job,a,1,1,1Gi\n".encode(), "t:4: time '5' is earlier than"),
        (f"{HEADER}0,job,a,1,1,16\n".encode(), "t:2: memory '16': that would be 16 bytes"),
        (f"{HEADER}0,job,a,1,-1,1Gi\n".encode(), "cpu '-1': expected a quantity"),
        (f"{HEADER}0,job,a,1,1e999999999,1Gi\n".encode(), "expected a quantity"),
        (f"{HEADER}0,job,a,1,,1Gi\n".encode(), "cpu is missing"),
        (f"{HEADER}0,task,a,1,1,1Gi\n".encode(), "expected machine or job"),
        (f"{HEADER}0,job,a,1,0,5,1Gi,1,1\n".encode(), "9 cells, but the header has 8"),
        (f'{HEADER}"1,500",job,a,1,1,1Gi\n'.encode(), "a decimal or a thousands separator"),
        (f'{HEADER}0,job,"a,1,1,1Gi\n'.encode(), "not CSV"),
    ],
)
def test_what_is_wrong_is_named_with_its_line(data, message):
    with pytest.raises(MooringsError) as raised:
        rows(data)
    assert message in str(raised.value)


def test_a_trace_is_read_as_a_stream():
    stream = io.BytesIO((HEADER + "0,job,a,1,1,1Gi\n" * 100_000).encode())
    assert next(iter(Trace(lines_of(stream, "t"), "t"))).name == "a" and stream.tell() < 100_000


def test_tasks_wait_for_those_before_them():
    report = simulate("1000,machine,m,1,2,8Gi\n1000,job,a,3,1,1Gi,100\n1010,job,b,1,2,1Gi,50\n", "--profile", "packing")
    assert (report["seconds"], report["tasks"]["finished"], report["mean"]["cpu"]) == (250, 4, 0.8)
    assert (report["waits"][0]["mean"], report["waits"][0]["max"]) == ((100 + 190) / 4, 190)
    assert report["compaction"] | {"searched": 0} == {"time": 10, "tasks": 4, "misfits": 0, "machines": 3, "lowerBound": 3, "searched": 0}


def test_a_preempted_task_runs_again_from_its_start():
    report = simulate("0,machine,m,1,1,8Gi\n0,job,low,1,1,1Gi,100\n60,job,high,1,1,1Gi,10,5\n")
    assert (report["seconds"], report["tasks"]["preempted"], [each["max"] for each in report["waits"]]) == (170, 1, [0, 10])


def test_tasks_of_a_machine_that_goes_wait_for_the_next():
    report = simulate("0,machine,m,1,2,8Gi,50\n0,job,a,2,1,1Gi,100\n80,machine,m,1,2,8Gi\n")
    assert (report["seconds"], report["tasks"]["lost"], report["tasks"]["finished"], report["waits"][0]["max"]) == (180, 2, 2, 30)


def test_labels_and_extended_resources_decide_and_what_never_fits_is_named():
    header = "time,kind,name,cpu,memory,example.com/gpu,labels,priorty\n"
    report = simulate("0,machine,m,8,8Gi,1,zone=a\n0,job,a,1,1Gi,1,zone=a\n0,job,b,1,1Gi,2\n0,job,c,1,1Gi,,zone=b\n", header=header)
    (gpus, zone), misfits = report["waiting"], report["compaction"]["misfits"]
    assert "Insufficient example.com/gpu" in gpus["reason"] and "selector" in zone["reason"] and misfits == 2
    assert report["notes"] == ["Ignored the column priorty; did you mean priority?"]


def test_names_stay_text_in_the_picture_and_on_the_terminal(tmp_path):
    (trace := tmp_path / "<b>&\x1b.csv").write_text(f"{HEADER}0,machine,m,1,1,1Gi\n0,job,\x1b[2J,1,2,1Gi\n")
    said = CliRunner().invoke(command, [str(trace), "--svg", str(tmp_path / "p.svg")], color=True, catch_exceptions=False).stdout
    assert "\ufffd[2J" in said and "<b>&\ufffd.csv, profile default-scheduler" in ElementTree.parse(tmp_path / "p.svg").getroot().itertext()


def test_the_example_is_what_the_generator_makes():
    made = trace_generator.trace(0, 10, 24)
    assert EXAMPLE.read_text().splitlines() == list(trace_generator.as_csv(made)) and rows(EXAMPLE.read_bytes()) == made


@given(st.lists(st.tuples(st.integers(0, 5), st.integers(0, 4))))
def test_the_peak_is_the_state_when_the_weight_was_greatest(changes):
    peak, now, best = Peak(), {}, {}
    for number, size in changes:
        peak.set(number, Row(0, "job", str(number), size, ()), size - now.get(number, 0))
        peak.settle(0)
        now[number] = size
        best = dict(now) if sum(now.values()) > sum(best.values()) else best
    assert {int(row.name): row.replicas for row in peak.rows()} == {number: size for number, size in best.items() if size}


def test_timeline_and_waits_stay_small_and_true():
    random, timeline, waits = Random(0), Timeline(1), Waits()
    steps = [(random.random(), random.expovariate(0.01)) for _ in range(3000)]
    for value, seconds in steps:
        timeline.hold([value], timeline.end + seconds)
        waits.add(seconds)
    assert len(timeline.intervals()) <= MAX_INTERVALS
    assert timeline.means() == [pytest.approx(sum(value * seconds for value, seconds in steps) / timeline.end)]
    assert waits.quantile(0.9) == pytest.approx(sorted(seconds for _, seconds in steps)[2699], rel=0.01)


def test_dates_of_spreadsheets_are_pointed_to_iso_8601():
    (note,) = simulate("46085.33,machine,m,1,2,8Gi\n46085.5,job,a,1,1,1Gi,10\n")["notes"]
    assert "serial dates" in note
    assert simulate("0,machine,m,1,2,8Gi\n46085.5,job,a,1,1,1Gi,10\n")["notes"] == []
    with pytest.raises(BadInput, match="ISO 8601"):
        rows(f"{HEADER}3/4/2026 08:00,machine,m,1,2,8Gi\n".encode())


def test_a_picture_replaces_only_an_earlier_picture(tmp_path):
    trace = tmp_path / "trace.csv"
    trace.write_text(f"{HEADER}0,machine,m,1,1,1Gi\n0,job,j,1,1,1Gi\n")
    logo = tmp_path / "logo.svg"
    logo.write_text('<svg xmlns="http://www.w3.org/2000/svg" width="10" height="10"></svg>')
    for file in (trace, logo):
        content = file.read_bytes()
        result = CliRunner().invoke(command, [str(trace), "--svg", str(file)])
        assert (result.exit_code, file.read_bytes()) == (2, content)
        assert "not a picture that moorings drew" in result.output
    picture = tmp_path / "picture.svg"
    picture.touch()
    for profile in ("default-scheduler", "packing"):
        assert CliRunner().invoke(command, [str(trace), "--profile", profile, "--svg", str(picture)]).exit_code == 0
        assert f"profile {profile}" in picture.read_text()
