"""The built-in image with Python and the sample server, made from the interpreter that runs moorings.

It is ten times the size of the busybox image, so only labs that ask for it get it.
Source: CPython, Modules/getpath.py (an interpreter finds its library relative to itself).
"""

import os
import sys
import sysconfig
from pathlib import Path

from moorings_labs.host import busybox

from .image_archive import PROGRAMS, Image

NAME = "moorings.dev/python:1"
LIBRARY = f"usr/local/{sys.platlibdir}/python{sysconfig.get_python_version()}"
LEFT_OUT = (
    "__pycache__", "site-packages", "dist-packages", "sitecustomize", "config-", "test", "_test", "ensurepip", "distutils", "lib2to3",
    "pydoc_data", "idlelib", "tkinter", "_tkinter", "turtle", "curses", "_curses", "readline", "_dbm", "_gdbm", "nis.",
)  # fmt: skip
"""How the names of files and folders begin that a server does not need"""


def image() -> Image:
    """Return the image: busybox, `python3` with its standard library, and `serve`."""
    interpreter = Path(sys.executable).resolve()
    modules = _standard_library()
    extensions = [file for file in modules.values() if file.suffix == ".so"]
    libraries = {os.path.normpath(place): file for place, file in busybox.libraries(interpreter, *extensions).items()}
    folders = dict.fromkeys(f"/{os.path.dirname(place)}" for place in libraries)
    return Image(
        (NAME,),
        files={**modules, **libraries, "usr/local/bin/python3": interpreter, "usr/local/bin/serve": PROGRAMS / "serve.py"},
        environment=(f"LD_LIBRARY_PATH={':'.join(folders)}",),
        has_probes=True,
    )


def _standard_library() -> dict[str, Path]:
    root = Path(sysconfig.get_path("stdlib"))
    files = []
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith(LEFT_OUT)]
        files += [Path(folder, name) for name in names if name.endswith((".py", ".so")) and not name.startswith(LEFT_OUT)]
    return {f"{LIBRARY}/{file.relative_to(root)}": file for file in sorted(files)}
