"""The block of `lab.inside` and the built-in images' programs, in a namespace with a web server and a DNS server on its loopback."""

import asyncio
import ctypes
import os
import socket
import subprocess
import sys
import tarfile
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import dns.message
import dns.rcode
import dns.rrset
import httpx
import pytest
import uvloop

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import poll
from moorings_core.kernel import namespaces
from moorings_labs.cluster import Cluster, run
from moorings_labs.image import image_archive, python_image
from moorings_labs.inside import block, threads, view
from moorings_labs.lab import LabError
from moorings_labs.machine_side import on_machine
from moorings_labs.outcomes import LabWarning
from moorings_testing.netlab import Net

pytestmark = [pytest.mark.netns, pytest.mark.slow]
RESOLV_CONF = "nameserver 127.0.0.1\nsearch default.svc.cluster.test svc.cluster.test cluster.test\noptions ndots:5\n"
WEB = "127.0.0.80"


def answer_queries(server):
    while (packet := server.recvfrom(512))[0]:
        query = dns.message.from_wire(packet[0])
        response = dns.message.make_response(query, recursion_available=True)
        (question,) = query.question
        if str(question.name) != "web.default.svc.cluster.test.":
            response.set_rcode(dns.rcode.NXDOMAIN)
        elif question.rdtype == 1:
            response.answer.append(dns.rrset.from_text(question.name, 0, "IN", "A", WEB))
        server.sendto(response.to_wire(), packet[1])


@pytest.fixture(scope="module")
def image_root(tmp_path_factory):
    root = tmp_path_factory.mktemp("image")
    image_archive.write_archive(root / "image.tar", python_image.image())
    with tarfile.open(root / "image.tar") as archive:
        layer = next(member for member in archive if member.name.endswith("layer.tar"))
        subprocess.run(["tar", "-x", "-C", root], input=archive.extractfile(layer).read(), check=True)
    (root / "etc/resolv.conf").write_text(RESOLV_CONF)
    (root / "dev/null").touch()
    return root


def in_image(netns, root, *command):
    isolation = ["unshare", "--mount", "--pid", "--kill-child", f"--root={root}", "--mount-proc"]
    return ["nsenter", f"--net={netns}", *isolation, "env", "-i", "PATH=/usr/local/bin:/usr/bin:/bin", *command]


@pytest.fixture(scope="module")
def netns(image_root):
    with closing(Net()) as net, ThreadPoolExecutor() as pool:
        path = net.add("pod")
        net.ip("pod", "link set lo up")
        command = in_image(path, image_root, *python_image.image().environment, "serve", "80", "hello")
        with net.socket("pod", WEB, socket.SOCK_DGRAM) as server, subprocess.Popen(command) as web:
            server.bind(("127.0.0.1", 53))
            pool.submit(namespaces.call_in, path, lambda: answer_queries(server))
            try:
                assert poll(lambda: net.run("pod", "ss", "-Hltn"), Deadline(10), 0.05)
                yield path
            finally:
                web.kill()
                server.sendto(b"", ("127.0.0.1", 53))


def inside(netns, hosts=""):
    with on_machine():
        return block.entered(view.create(netns, RESOLV_CONF, hosts))


def place():
    return [os.readlink(f"/proc/thread-self/{link}") for link in ("ns/net", "ns/mnt", "cwd")], Path("/etc/resolv.conf").read_text()


def get():
    with urllib.request.build_opener().open("http://web/", timeout=20) as response:
        return response.read()


def test_libraries_and_subprocesses_are_inside_despite_proxy_variables(netns, monkeypatch):
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    monkeypatch.setenv("ALL_PROXY", "http://127.0.0.1:9")
    with inside(netns):
        assert get() == b"hello\n"
        assert httpx.post("http://web.default/", content=bytes(1 << 20)).text == "hello\n"
        assert ctypes.CDLL(None).gethostbyname(b"web")
        assert WEB in run(["getent", "hosts", "web"]).stdout
    assert os.environ["ALL_PROXY"] == "http://127.0.0.1:9"


def test_nested_blocks_and_errors_restore_everything(netns):
    before = place()
    with pytest.raises(ZeroDivisionError), inside(netns):
        with inside(netns, "127.0.0.2 web\n"):
            assert socket.gethostbyname("web") == "127.0.0.2"
            with on_machine():
                assert place() == before
        assert socket.gethostbyname("web") == WEB
        raise ZeroDivisionError
    assert place() == before


@pytest.mark.parametrize("is_older", [True, False])
def test_a_pool_works_where_its_caller_is(netns, is_older):
    with ThreadPoolExecutor(1) as pool:
        if is_older:
            pool.submit(place).result()
        with inside(netns):
            assert pool.submit(place).result() == place()
            assert pool.submit(get).result() == b"hello\n"
        assert pool.submit(place).result() == place()


def test_work_of_an_ended_block_stays_in_its_source_during_the_next(netns):
    has_moved_on = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        with inside(netns, "127.0.0.2 web\n"):
            address = pool.submit(lambda: has_moved_on.wait(30) and socket.gethostbyname("web"))
        with inside(netns):
            has_moved_on.set()
            assert address.result() == "127.0.0.2"


async def test_an_event_loop_that_already_runs(netns):
    async def enter():
        with inside(netns):
            pass

    await asyncio.to_thread(place)
    with inside(netns):
        async with httpx.AsyncClient() as client:
            assert (await client.get("http://web/")).text == "hello\n"
        with pytest.raises(LabError, match="another task"):
            await asyncio.create_task(enter())
    with pytest.raises(LabError, match="uvloop"):
        await asyncio.to_thread(uvloop.run, enter())


def test_an_older_thread_is_named_and_refused_and_a_new_one_is_inside(netns):
    results = []
    has_entered = threading.Event()

    def look_up(name):
        has_entered.wait(30)
        try:
            results.append(socket.gethostbyname(name))
        except LabError as error:
            results.append(type(error))

    older = threading.Thread(target=look_up, args=["127.0.0.1"], name="early-bird")
    older.start()
    with pytest.warns(LabWarning, match="early-bird"), inside(netns):  # noqa: PT031
        has_entered.set()
        older.join()
        newer = threading.Thread(target=look_up, args=["web"])
        newer.start()
        newer.join()
    assert results == [threads.OutsideThread, WEB]


def test_the_threads_of_a_c_library_are_noticed():
    script = "from moorings_labs.inside.threads import outsiders; import numpy; assert not outsiders()\n"
    run([sys.executable, "-c", script + "import grpc, time; server = grpc.server(None)\nwhile not outsiders(): time.sleep(0.01)"])


def test_a_call_without_a_block_warns():
    with pytest.warns(LabWarning, match="without `with`"):
        Cluster("any").inside("client")


@pytest.mark.parametrize(
    ("script", "code", "output"),
    [
        ("wget -qO- http://web/", 0, "hello"),
        ("wget -T 20 -qO- http://web/", 0, "hello"),
        ("timeout 30 wget -qT20 -U -Tricky -O - http://web/", 0, "hello"),
        ("wget http://web/ --timeout=20 --header 'A: b c' -O-", 0, "hello"),
        ("wget -T 20 http://web:81/", 1, "refused"),
        ("wget -T soon http://web/", 2, "whole seconds"),
        ("nc -z web 80", 0, ""),
        ("nc -zvw5 web 80", 0, "open"),
        ("nc web 80 -w 5 -z", 0, ""),
        ("nc -z -w 5 web 81", 1, "refused"),
        ("nc -zu web 53", 2, "usage"),
        (r"printf 'GET / HTTP/1.0\r\n\r\n' | nc web 80", 0, "hello"),
        ("nslookup web", 0, WEB),
        ("nslookup -type=a web.default 127.0.0.1", 0, WEB),
        ("nslookup web.default.svc.cluster.test", 0, WEB),
        ("nslookup other", 1, "NXDOMAIN"),
    ],
)
def test_probes_in_the_images_shell(netns, image_root, script, code, output):
    done = run(in_image(netns, image_root, "sh", "-c", script), check=False)
    assert done.returncode == code, done
    assert output in done.stdout + done.stderr


@pytest.mark.parametrize(("pieces", "error"), [(30, ""), (1, "wget: download timed out\n")])
def test_wget_times_out_on_silence_and_not_on_a_slow_transfer(netns, image_root, pieces, error):
    with namespaces.call_in(netns, lambda: socket.create_server((WEB, 82))) as server, ThreadPoolExecutor() as pool:
        wget = pool.submit(run, in_image(netns, image_root, "wget", "-T2", "-qO-", "http://web:82/"), check=False)
        server.settimeout(30)
        with server.accept()[0] as connection:
            connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 30\r\n\r\n")
            for _ in range(pieces):
                connection.sendall(b"x")
                time.sleep(0.1)
            assert (wget.result().stderr, bool(wget.result())) == (error, not error)
