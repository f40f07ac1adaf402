"""Container logs as clients ask for parts of them."""

import asyncio
import time
import tracemalloc
from threading import Event, Thread

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.kubelet.pod_logs import log_file
from moorings_core.kubernetes.kubelet.pod_logs.read_logs import LogOptions, read
from moorings_core.kubernetes.kubelet.termination_message import read_termination_messages
from moorings_core.ports.errors import BadRequest

from .builders import container, observed, pod, run


def line(second, text, tag="F"):
    return f"2026-01-01T00:00:{second:02d}.5Z stdout {tag} {text}\n"


async def ended():
    return False


async def shown(path, running=ended, **options):
    return b"".join([piece async for piece in read(path, LogOptions(**options), running)]).decode()


@pytest.fixture
def log(tmp_path):
    file = tmp_path / "0.log"
    file.write_text(line(1, "one") + line(2, "half ", "P") + line(3, "whole") + line(4, "last"))
    return file


async def test_lines_that_were_cut_are_joined(log):
    assert await shown(log) == "one\nhalf whole\nlast\n"


@pytest.mark.parametrize(("tail", "expected"), [(0, ""), (1, "last\n"), (2, "half whole\nlast\n"), (9, "one\nhalf whole\nlast\n")])
async def test_a_tail_counts_whole_lines(log, tail, expected):
    assert await shown(log, tail=tail) == expected


async def test_a_tail_has_no_lines_that_were_written_while_it_was_looked_for(log, monkeypatch):
    found = log_file.tail_start

    def overtaken(*given):
        start = found(*given)
        with log.open("a") as writer:
            writer.write(line(5, "later"))
        return start

    monkeypatch.setattr(log_file, "tail_start", overtaken)
    assert await shown(log, tail=1) == "last\n"


async def test_old_lines_are_left_out_and_times_shown(log):
    since = LogOptions.of({"sinceTime": "2026-01-01T00:00:03.9Z", "timestamps": "true"}, 0)
    assert await shown(log, since=since.since, timestamps=since.timestamps) == "2026-01-01T00:00:04.5Z last\n"


async def test_a_limit_cuts_in_the_middle_of_a_line(log):
    assert await shown(log, limit=6) == "one\nha"


async def test_the_time_stands_once_before_a_line_that_was_cut(log):
    assert (await shown(log, tail=2, timestamps=True)).startswith("2026-01-01T00:00:02.5Z half whole\n")


async def test_a_limit_holds_for_what_is_followed_too(log):
    assert await shown(log, forever, follow=True, limit=6) == "one\nha"


async def forever():
    return True


class Writer(Thread):
    """A runtime that writes as fast as it can, and has another file for the second half; it runs until it has written all.

    It changes files once somebody follows: who comes later reads the newest alone.
    """

    def __init__(self, path, between=lambda path: None, count=20_000, every=10_000):
        super().__init__()
        self.path, self.between, self.count, self.every = path, between, count, every
        self.followed = Event()

    def run(self):
        file = self.path.open("ab", buffering=0)
        for number in range(self.count):
            if number and number % self.every == 0:
                self.followed.wait(60)
                self.between(self.path)
                file.close()
                file = self.path.open("ab", buffering=0)
            file.write(line(1, str(number)).encode())
        file.close()

    async def running(self):
        self.followed.set()
        return self.is_alive()


@pytest.mark.parametrize("between", [lambda path: None, lambda path: path.rename(f"{path}.{time.monotonic_ns()}")], ids=["", "rotated"])
async def test_no_line_is_lost_while_a_log_is_followed(tmp_path, between):
    writer = Writer(tmp_path / "0.log", between)
    writer.start()
    while not writer.path.exists() or writer.path.stat().st_size < 100_000:  # so that reading what is there takes a while
        await asyncio.sleep(0)
    seen = await shown(writer.path, writer.running, follow=True)
    writer.join()
    assert seen.split() == [str(number) for number in range(writer.count)]


async def test_a_truncated_log_is_followed_from_its_new_begin(log):
    looks = []

    async def running():
        looks.append(1)
        if len(looks) == 1:
            log.write_text(line(5, "more"))
        return len(looks) < 4

    assert await shown(log, running, follow=True, tail=1) == "last\nmore\n"


async def test_a_long_log_is_not_read_into_memory(tmp_path):
    log = tmp_path / "0.log"
    with log.open("wb") as file:
        file.writelines([line(1, "x" * 1000).encode() * 1000] * 20)
    tracemalloc.start()
    try:
        assert len(await shown(log, tail=3)) == 3003
        async for _ in read(log, LogOptions(), ended):
            pass
        assert tracemalloc.get_traced_memory()[1] < 2 << 20
    finally:
        tracemalloc.stop()


@given(st.lists(st.tuples(st.sampled_from("FP"), st.text("ab ", max_size=6)), max_size=12), st.integers(0, 6), st.integers(8, 60))
async def test_a_tail_is_found_whatever_pieces_are_read(tmp_path_factory, lines, tail, size):
    log = tmp_path_factory.mktemp("log") / "0.log"
    log.write_text("".join(line(1, text, tag) for tag, text in lines) + "2026-01-01T00:00:01Z stdout F unfin")
    groups = [[]]
    for tag, text in lines:
        groups[-1].append(text)
        if tag == "F":
            groups.append([])
    whole = ["".join(group) for group in groups if group]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(log_file, "CHUNK", size)
        found = await shown(log, tail=tail)
    ends = "\n" if lines and lines[-1][0] == "F" else ""
    assert found == ("\n".join(whole[len(whole) - min(tail, len(whole)) :]) + ends if tail and whole else "")


async def test_a_log_is_followed_until_its_container_has_ended(log):
    looks = []

    async def running():
        looks.append(1)
        if len(looks) == 2:
            with log.open("a") as file:
                file.write(line(5, "more"))
        return len(looks) < 4

    assert (await shown(log, running, follow=True, tail=1)) == "last\nmore\n"


@pytest.mark.parametrize("query", [{"tailLines": "x"}, {"sinceTime": "yesterday"}, {"sinceSeconds": "1.5"}])
def test_options_that_make_no_sense_are_refused(query):
    with pytest.raises(BadRequest):
        LogOptions.of(query, 0)


@given(st.lists(st.text(st.characters(blacklist_characters="\n", blacklist_categories=["Cs"]), max_size=8), max_size=8), st.integers(0, 10))
async def test_every_line_is_shown_as_it_is_and_a_tail_is_the_end_of_that(tmp_path_factory, texts, tail):
    file = tmp_path_factory.mktemp("log") / "0.log"
    file.write_bytes("".join(line(1, text) for text in texts).encode())
    whole = (await shown(file)).split("\n")[:-1]
    assert whole == texts
    assert (await shown(file, tail=tail)).split("\n")[:-1] == whole[len(whole) - min(tail, len(whole)) :]


class TestLastWords:
    async def words(self, tmp_path, code=1, policy="File", message=None, tag="F"):
        files, logs, messages = tmp_path / "files", tmp_path / "logs", {}
        for directory in (files / "main", logs / "main"):
            directory.mkdir(parents=True)
        (logs / "main" / "0.log").write_text(line(1, "logged", tag))
        if message is not None:
            (files / "main" / "0").write_text(message)
        await read_termination_messages(
            pod(container(terminationMessagePolicy=policy)), observed(run(state="exited", code=code)), files, logs, messages
        )
        return messages["main-0"]

    async def test_they_are_the_end_of_the_file(self, tmp_path):
        assert await self.words(tmp_path, message="x" * 5000 + "end") == "x" * 4093 + "end"

    @pytest.mark.parametrize(
        ("code", "policy", "message", "expected"),
        [
            (1, "FallbackToLogsOnError", None, "logged\n"),
            (1, "FallbackToLogsOnError", "file", "file"),
            (0, "FallbackToLogsOnError", None, ""),
            (1, "File", None, ""),
        ],
    )
    async def test_the_log_is_taken_only_where_wanted_and_nothing_was_left(self, tmp_path, code, policy, message, expected):
        assert await self.words(tmp_path, code, policy, message) == expected

    async def test_a_last_line_without_an_end_has_none(self, tmp_path):
        assert await self.words(tmp_path, policy="FallbackToLogsOnError", tag="P") == "logged"
