"""Builds images from this machine's programs, and pushes them. Source: OCI image-spec; distribution-spec, "Push"."""

import gzip
import hashlib
import io
import json
import platform
import re
import shutil
import subprocess
import tarfile
import urllib.request
from pathlib import Path

from tests.support.installed import ROOT, SYSTEM_PATH
from tests.support.shared_libraries import place_in_image

OCI = "application/vnd.oci.image"
PLATFORM = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "os": "linux"}
NGINX = b"daemon off; user root; pid /pid; error_log stderr; events {} http { access_log off; server { listen 80; root /www; } }"


def busybox(content):
    """Return the layers of a small image that has some bytes of its own."""
    return [{"bin/busybox": _program("busybox").read_bytes()}, {"content": content}]


def nginx():
    """Return the layers of a real nginx: the system, its libraries, the program, and a site."""
    program = _program("nginx")
    libraries = re.findall(r"/\S+", subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout)
    return [
        {"bin/busybox": _program("busybox").read_bytes(), "etc/passwd": b"root:x:0:0::/:\n", "etc/group": b"root:x:0:\n"},
        {place_in_image(library): Path(library).read_bytes() for library in libraries},
        {"usr/sbin/nginx": program.read_bytes(), "var/lib/nginx/tmp/.keep": b"", "var/log/nginx/.keep": b""},
        {"etc/nginx/nginx.conf": NGINX, "www/index.html": b"Welcome to nginx!"},
    ]


def push(repository, layers, command=()):
    """Push the tag `latest` as an index to the URL of a repository; return the digests of its configuration and layers."""
    archives = [_archive(files) for files in layers]
    config = {**PLATFORM, "config": {"Cmd": command}, "rootfs": {"type": "layers", "diff_ids": list(map(_digest, archives))}}
    blobs = [_push_blob(repository, "config.v1+json", json.dumps(config).encode())]
    blobs += [_push_blob(repository, "layer.v1.tar+gzip", gzip.compress(archive, 1, mtime=0)) for archive in archives]
    manifest = _push_manifest(repository, "manifest", config=blobs[0], layers=blobs[1:])
    _push_manifest(repository, "index", "latest", manifests=[{**manifest, "platform": PLATFORM}])
    return [blob["digest"] for blob in blobs]


def _program(name):
    return Path(shutil.which(name, path=f"{ROOT}/build/bin:{SYSTEM_PATH}"))


def _archive(files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            entry.mode = 0o755
            archive.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def _push_blob(repository, kind, content):
    upload = _send("POST", f"{repository}/blobs/uploads/")
    _send("PUT", f"{upload}&digest={_digest(content)}", content)
    return {"mediaType": f"{OCI}.{kind}", "digest": _digest(content), "size": len(content)}


def _push_manifest(repository, kind, tag="", **fields):
    media_type = f"{OCI}.{kind}.v1+json"
    content = json.dumps({"schemaVersion": 2, "mediaType": media_type, **fields}).encode()
    _send("PUT", f"{repository}/manifests/{tag or _digest(content)}", content, media_type)
    return {"mediaType": media_type, "digest": _digest(content), "size": len(content)}


def _send(method, url, body=b"", media_type="application/octet-stream"):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(urllib.request.Request(url, body, {"Content-Type": media_type}, method=method), timeout=60) as answer:
        return answer.headers["Location"]


def _digest(content):
    return f"sha256:{hashlib.sha256(content).hexdigest()}"
