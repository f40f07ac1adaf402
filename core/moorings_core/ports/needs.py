"""What a backend needs of a machine. `moorings doctor`, the installation of hosts, the image and the reference are derived from it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Need:
    """A need is met if the machine has every part that it names. Backends that need the same thing use the same name."""

    name: str
    """Its line in `moorings doctor`"""
    programs: Sequence[str] = ()
    packages: Sequence[str] = ()
    """Debian's and Ubuntu's packages, which a host gets unless it has the programs and the Python module in another way"""
    when: Callable[[Mapping[str, Any]], object] | None = None
    """Whether the backend needs it with these parameters; default: always"""
    purpose: str = ""
    """`when` in a few words, such as "encrypted volumes\""""
    roles: Sequence[str] = ("node",)
    """The hosts that need it: "server", "node" or both; none if only labs do"""
    kernel_module: str = ""
    link: Sequence[str] = ()
    """The arguments of `ip link add NAME type` for a link that proves the module, even where the kernel's modules are not visible"""
    device: str = ""
    """A path such as /dev/fuse"""
    python_module: str = ""
    extra: str = ""
    """The extra of the backend's package that brings the Python module. Servers get it in their bundle, unless there are `packages`"""
    build_packages: Sequence[str] = ()
    """What pip needs to build the extra"""
    service: str = ""
    """The systemd service that the packages would start. Hosts mask it, because the backend runs the program itself"""
    fallback: Need | None = None
    """What does as well on a machine without the kernel module"""
    probe: Callable[[], str] | None = None
    """Replaces doctor's own checks. Returns what is wrong, or an empty text"""
    in_image: bool = True
    """Whether the chart's image has the packages"""
