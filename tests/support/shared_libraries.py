"""Where an image that is made of this machine's files needs its shared libraries."""

import platform
from pathlib import Path


def place_in_image(library: str) -> str:
    """Return a path without the leading slash. Without an ld.so.cache, the loader searches only its own directories: see ld.so(8)."""
    if library.startswith(("/lib", "/usr/lib")):
        return library.lstrip("/")
    return f"usr/lib/{platform.machine()}-linux-gnu/{Path(library).name}"
