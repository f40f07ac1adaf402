"""A backend declares what it needs of a machine, for `moorings doctor`, the installation of hosts, the image and the reference."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Need:
    """A requirement that is met if the machine has every program, module and device that it names.

    Attributes:
        name: The title of its line in `moorings doctor`. Backends that need the same thing use the same name.
        programs: The programs that must be installed.
        packages: The Debian and Ubuntu packages that a host gets, unless it already has the programs and the Python module.
        when: A function that says whether the need applies with the given parameters. By default, it always does.
        purpose: The condition of `when` in a few words, such as "encrypted volumes".
        roles: The hosts that need it: "server", "node" or both. It is empty if only labs do.
        kernel_module: A module that the kernel must have.
        link: The arguments of `ip link add NAME type` for a link that tests the kernel module, even where modules are not visible.
        device: The path of a device, such as /dev/fuse.
        python_module: A Python module that must be installed.
        extra: The package's extra that installs the Python module. Servers get it in their bundle, unless there are `packages`.
        build_packages: The packages that pip needs to build the extra.
        service: The systemd service that the packages would start. Hosts mask it, because the backend runs the program itself.
        fallback: An alternative for machines without the kernel module.
        probe: A function that replaces doctor's own checks. It returns what is wrong, or "".
        in_image: Whether the chart's image has the packages.
    """

    name: str
    programs: Sequence[str] = ()
    packages: Sequence[str] = ()
    when: Callable[[Mapping[str, Any]], object] | None = None
    purpose: str = ""
    roles: Sequence[str] = ("node",)
    kernel_module: str = ""
    link: Sequence[str] = ()
    device: str = ""
    python_module: str = ""
    extra: str = ""
    build_packages: Sequence[str] = ()
    service: str = ""
    fallback: Need | None = None
    probe: Callable[[], str] | None = None
    in_image: bool = True
