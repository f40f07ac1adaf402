"""The images that upstream's specs ask for, made here: upstream's own programs over busybox, under the names that the suite uses.

containerd has them under these names, and most specs pull only what is missing; what some pull Always is in a registry beside the lab.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from collections.abc import Collection, Iterator
from pathlib import Path

from moorings_core.base.pki.authority import Authority
from moorings_labs.image import image_archive
from moorings_labs.image.image_archive import Image
from tests.support.shared_libraries import place_in_image

from . import agnhost_registry, autoscaling, mock_driver, programs

UPSTREAM = Path(__file__).parents[2] / "build" / "upstream"
REGISTRY = "registry.k8s.io"
TESTS = f"{REGISTRY}/e2e-test-images"
AGNHOST = f"{TESTS}/agnhost:2.66.1"
KITTEN = f"{TESTS}/kitten:1.8"
PULLED = (AGNHOST, KITTEN)
"""What specs pull Always"""
PAUSE = "trap exit TERM INT; sleep 2147483647 & wait"
"""Ends at SIGTERM, as upstream's does: a process that is PID 1 gets no signal that it has no handler for."""
HTML = "usr/share/nginx/html"
NGINX = f"#!/bin/sh\nexec /bin/busybox httpd -f -p 80 -h /{HTML}\n"
WEB_SERVER = ("/bin/sh", "-c", f"httpd -p 80 -h /; {PAUSE}")
"""For nautilus and kitten, of which specs only read files. With agnhost, each would be as large as all other images together."""
AGNHOST_2 = '#!/bin/bash\nexec -a /agnhost-2 /agnhost "$@"\n'
"""Upstream has a link here, and specs check the name that the program is called by"""

USERS = "root:x:0:0::/root:/bin/sh\nuser-defined-in-image:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n"
GROUPS = "root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\nnogroup:x:65534:\n"
TOOLS = ("curl", "wget", "nc", "dig", "getent", "dd", "hostname", "printenv", "nsenter")
"""What the specs run in agnhost, beside what busybox has or with flags that its has not: Debian's, as this machine has them.

Debian's busybox is built without `wget -T`, and ends with a segmentation fault where it is given. Its `nsenter` starts busybox's own
shell and tools in place of the node's.
"""


def write(directory: Path, specs: Collection[str]) -> Iterator[Path]:
    """Write the archives of all images that specs ask for into a directory, one after another. Raises ImageError, OSError."""
    more = mock_driver.images(UPSTREAM) if mock_driver.is_wanted(specs) else []
    if autoscaling.is_wanted(specs):
        more.append(autoscaling.image(UPSTREAM, _with_libraries({"usr/bin/stress": _program("stress")})))
    for number, image in enumerate([*wanted(directory, programs.additional(specs)), *more]):
        archive = directory / f"image-{number}.tar"
        image_archive.write_archive(archive, image)
        yield archive


def pulled(specs: Collection[str]) -> tuple[str, ...]:
    """Return the names of the images that specs pull Always."""
    return (*PULLED, *mock_driver.PULLED) if mock_driver.is_wanted(specs) else PULLED


def wanted(directory: Path, additional: Collection[str]) -> list[Image]:
    """Return the images, with those additional programs that were built; small files that they hold are written into a directory."""
    certificate, key = Authority.create("agnhost").issue("localhost", hosts=("localhost",)).write(directory, "localhost")
    agnhost = {"agnhost": UPSTREAM / "agnhost", "agnhost-2": _file(directory, "agnhost-2", AGNHOST_2)} | tools()
    agnhost |= {"localhost.crt": certificate, "localhost.key": key} | _with_libraries({"bin/bash": _program("bash")})
    agnhost |= {"var/tmp/.keep": _file(directory, "keep", "")}  # a spec's probe writes beside it
    agnhost |= {"coredns": UPSTREAM / "coredns"} if "coredns" in additional else {}
    agnhost |= agnhost_registry.files(directory, ("/bin/sh", "-c", PAUSE))
    agnhost |= {"etc/passwd": _file(directory, "passwd", USERS), "etc/group": _file(directory, "group", GROUPS)}
    conntrack = _with_libraries({"usr/sbin/conntrack": _program("conntrack")})
    boom = "regression-issue-74839"
    nautilus, kitten = (_picture(directory, name) for name in ("nautilus", "kitten"))
    base = {"etc/os-release": _file(directory, "os-release", 'NAME="Alpine Linux"\n')}  # what upstream's is built on, and looked for
    nginx = {
        "usr/sbin/nginx": _file(directory, "nginx", NGINX),
        f"{HTML}/index.html": _file(directory, "index.html", "<h1>It works</h1>\n"),
    }
    aggregated = [
        Image((f"{TESTS}/sample-apiserver:1.29.2",), (), ("/sample-apiserver",), {"sample-apiserver": UPSTREAM / "sample-apiserver"}),
        Image((f"{REGISTRY}/etcd:3.7.0-0",), ("/usr/local/bin/etcd",), (), {"usr/local/bin/etcd": UPSTREAM / "etcd"}),
    ]
    return [
        Image((AGNHOST, f"{TESTS}/agnhost:2.55"), ("pause",), ("/agnhost",), agnhost),
        Image((f"{TESTS}/glibc-dns-testing:2.1.1",), files=tools()),
        Image((f"{REGISTRY}/build-image/distroless-iptables:v0.9.9",), files=conntrack),
        Image((f"{REGISTRY}/pause:3.10.2",), ("/bin/sh", "-c", PAUSE)),
        Image((f"{TESTS}/busybox:1.37.0-2", f"{TESTS}/busybox:1.36.1-1"), ("sh",), files=shell() | {"bin/sysctl": image_archive.BUSYBOX}),
        Image((f"{TESTS}/nonroot:1.5",), user="1234"),
        Image((f"{TESTS}/{boom}:1.5",), (), (f"/{boom}",), {boom: UPSTREAM / boom}),
        Image((f"{TESTS}/nonewprivs:1.4",), ("nnp",), files={"usr/local/bin/nnp": _owned_by_root(directory)}),
        Image((f"{TESTS}/nginx:1.28.0-2", f"{TESTS}/nginx:1.27.0-2"), ("/usr/sbin/nginx",), (), nginx),
        Image((f"{TESTS}/nautilus:1.8",), WEB_SERVER, files=nautilus),
        Image((KITTEN,), WEB_SERVER, files=kitten | base),
        *(aggregated if "sample-apiserver" in additional else ()),
    ]


def tools() -> dict[str, Path]:
    """Return the tools with the libraries that they are linked to, by where they go. Raises FileNotFoundError.

    Their shell is dash: busybox's own would take busybox's tools, whatever PATH says.
    """
    return _with_libraries({"bin/sh": _program("dash")} | {f"usr/bin/{name}": _program(name) for name in TOOLS})


def shell() -> dict[str, Path]:
    """Return bash for who asks for `sh`: it hands on variables whose names it could not use itself, which Debian's busybox does not.

    /bin/sh stays busybox's: specs know its words.
    """
    return _with_libraries({"usr/local/bin/sh": _program("bash")})


def _owned_by_root(directory: Path) -> Path:
    """Return a program that runs as root whoever starts it."""
    program = directory / "nnp"
    shutil.copyfile(UPSTREAM / "nonewprivs", program)
    program.chmod(0o4755)
    return program


def _with_libraries(found: dict[str, Path]) -> dict[str, Path]:
    for program in list(found.values()):
        linked = subprocess.run(["ldd", str(program)], capture_output=True, text=True, check=True).stdout
        found |= {place_in_image(path): Path(path) for path in re.findall(r"(/\S+) \(0x", linked)}
    return found


def _program(name: str) -> Path:
    path = shutil.which(name)
    if path is None:
        raise FileNotFoundError(f"no {name} on this machine: scripts/setup.sh tests brings it")
    return Path(path).resolve()


def _picture(directory: Path, name: str) -> dict[str, Path]:
    return {"data.json": _file(directory, f"{name}.json", json.dumps({"image": f"{name}.jpg"}))}


def _file(directory: Path, name: str, text: str) -> Path:
    path = directory / name
    path.write_text(text)
    return path
