"""A Podman for the example my-app that has no network, and stand-ins for the two images from Docker Hub.

They are made of this machine's Python and Debian's PostgreSQL. The example's own Containerfile is then built unchanged.
Needs the package index, for pip and psycopg.
"""

import platform
import shlex
import sys
import tempfile
from contextlib import contextmanager
from dataclasses import replace

from moorings_labs.cluster import run
from moorings_labs.image import image_archive, python_image
from tests.support.installed import ROOT, uv
from tests.upstream.clients.charts import postgres_image

EXAMPLE = ROOT / "labs/examples/my-app"
PODMAN = ROOT / "build/podman"
MANYLINUX_LIBRARIES = ("libpthread.so.0", "libdl.so.2", "librt.so.1", "libresolv.so.2")
START_POSTGRES = """
mkdir -p "$PGDATA" /var/run/postgresql
chown postgres "$PGDATA" /var/run/postgresql
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    su postgres -c "/usr/local/bin/initdb -E UTF8"
    echo "host all all all $POSTGRES_HOST_AUTH_METHOD" >>"$PGDATA/pg_hba.conf"
    sync "$PGDATA/pg_hba.conf"
fi
exec su postgres -c "exec /usr/local/bin/postgres -h '*' -c jit=off"
"""


@contextmanager
def podman(directory, path, example=EXAMPLE):
    """Give the variables, with `path` as the rest of PATH, under which this Podman is the only store of images."""
    assert PODMAN.exists(), f"no {PODMAN}: scripts/setup.sh tests brings it"
    (directory / "bin").mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="podman-", dir="/tmp") as runtime:  # Podman limits the length of this path
        program = _write_program(directory, runtime)
        for image in stand_ins(directory, example).values():
            image_archive.write_archive(directory / "image.tar", image)
            run([str(program), "load", "--input", str(directory / "image.tar")], timeout=120)
        yield {"PATH": f"{program.parent}:{path}", "DOCKER_HOST": f"unix://{runtime}/none", "CONTAINERD_ADDRESS": f"{runtime}/none"}


def stand_ins(directory, example=EXAMPLE):
    """Return the two images, whose files are in the directory. example: its Containerfile names the version of Python."""
    return {"python": _python(directory, example), "postgres": _postgres(directory)}


def _write_program(directory, runtime):
    (directory / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{runtime}"\ngraphroot = "{directory}/graph"\n')
    engine = f'conmon_path = ["{PODMAN}/usr/bin/conmon"]\nevents_logger = "none"\ncgroup_manager = "cgroupfs"\nlock_type = "file"'
    (directory / "containers.conf").write_text(f'[engine]\n{engine}\n[network]\nnetwork_config_dir = "{runtime}"\n')
    policy = directory / ".config/containers/policy.json"
    policy.parent.mkdir(parents=True)
    policy.write_text('{"default": [{"type": "insecureAcceptAnything"}]}')
    variables = [
        "LD_LIBRARY_PATH=" + ":".join(f"{PODMAN}/{folder}/{platform.machine()}-linux-gnu" for folder in ("lib", "usr/lib")),
        f"HOME={directory}",
        f"CONTAINERS_STORAGE_CONF={directory}/storage.conf",
        f"CONTAINERS_CONF={directory}/containers.conf",
        "BUILDAH_ISOLATION=chroot",
        "BUILDAH_LAYERS=false",
    ]
    command = ["unshare", "--net", "--mount", "env", *variables, f"{PODMAN}/usr/bin/podman", f"--tmpdir={runtime}/tmp"]
    program = directory / "bin/podman"
    program.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    program.chmod(0o755)
    return program


def _python(directory, example):
    tree = directory / "python"
    uv("pip", "install", "--python", sys.executable, "--target", tree / "pip", "pip")
    download = [sys.executable, "-B", "-m", "pip", "download", "--dest", f"{tree}/wheels", "psycopg[binary]"]
    run(download, env={"PYTHONPATH": f"{tree}/pip"}, timeout=300)
    (tree / "bin").mkdir()
    (tree / "bin/pip").write_text('#!/bin/sh\nPYTHONPATH=/pip exec python3 -B -m pip "$@" --no-index --find-links /wheels --target /site\n')
    base = python_image.image()
    files = {str(file.relative_to(tree)): file for file in tree.rglob("*") if file.is_file()}
    libc = next(file for file in base.files.values() if file.name == "libc.so.6")
    files |= {str(libc.with_name(name)).lstrip("/"): libc.with_name(name) for name in MANYLINUX_LIBRARIES}
    name = (example / "Containerfile").read_text().split()[1]
    return replace(base, names=(name,), files=base.files | files, environment=(*base.environment, "PYTHONPATH=/site"))


def _postgres(directory):
    (directory / "postgres").mkdir()
    base = postgres_image.image("docker.io/library/postgres:17", directory / "postgres")
    return replace(base, command=("sh", "-ec", START_POSTGRES))
