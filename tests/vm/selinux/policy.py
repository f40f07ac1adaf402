"""Debian's SELinux policy: compiled outside the machine, and loaded only inside.

Debian 12's binary package lacks the module `container`, so the policy is compiled from selinux-policy-src, which has it.
Sources: that package's README, Rules.monolithic and policy/modules/services/container.te.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sysconfig
import tempfile
from pathlib import Path
from typing import NamedTuple

from tests.vm import machine
from tests.vm.packages import run

PACKAGES = machine.ROOT / "build/selinux"
COMPILED = PACKAGES / "compiled"
SELINUXFS = Path("/sys/fs/selinux")
KERNEL_PARAMETERS = ("security=selinux", "log_buf_len=16M", "sysctl.kernel.printk_ratelimit=0")
"""Without auditd, denials go to the kernel's log, at a limited rate (kernel/audit.c, kauditd_printk_skb)."""
RUNTIME = "system_u:system_r:container_engine_t:s0"
ADDITIONS = """
permissive kernel_t;
permissive container_engine_t;
allow container_t unlabeled_t:file read;
allow container_t kernel_t:fd use;
"""
"""The only changes to the policy, because the machine's root file system has no labels. The tests and containerd run from it.

So do containers' programs, through an overlay that has labels. But mprotect(2) checks the file below the overlay and who opened it
(Linux 6.1, selinux_file_mprotect in security/selinux/hooks.c). The rules don't let a container open such a file.
"""
DENIAL = re.compile(r"denied +\{ (.*?) \}.* scontext=\w+:\w+:(\w+):.* tcontext=\w+:\w+:(\w+):.* tclass=(\w+)")


class Denial(NamedTuple):
    """source and target are types."""

    permissions: str
    source: str
    target: str
    kind: str


def build() -> None:
    """Compile the policy into COMPILED, unless it is there with the same additions."""
    recipe = COMPILED / "recipe"
    if recipe.exists() and recipe.read_text() == ADDITIONS:
        return
    shutil.rmtree(COMPILED, ignore_errors=True)
    assert PACKAGES.exists(), f"scripts/setup.sh vm brings {PACKAGES}"
    libraries = PACKAGES / "usr/lib" / sysconfig.get_config_var("MULTIARCH")
    environment = os.environ | {"PATH": f"{PACKAGES}/usr/bin:{os.environ['PATH']}", "LD_LIBRARY_PATH": str(libraries)}
    with tempfile.TemporaryDirectory(dir=PACKAGES) as scratch:
        source, result = Path(scratch, "selinux-policy-src"), Path(scratch, "result")
        run("tar", "-x", "-C", scratch, "-f", PACKAGES / "usr/src/selinux-policy-src.tar.zst", env=environment)
        with (source / "policy/modules/services/container.te").open("a") as module:
            module.write(ADDITIONS)
        make = ["make", "MONOLITHIC=y", "CHECKPOLICY=checkpolicy", "policy", "file_contexts"]
        subprocess.run(make, cwd=source, env=environment, stdout=subprocess.DEVNULL, timeout=1800, check=True)
        (result / "contexts").mkdir(parents=True)
        next(source.glob("policy.[0-9]*")).rename(result / "policy")
        # Some lines are in two modules, which setfiles refuses.
        lines = dict.fromkeys(" ".join(line.split()) for line in (source / "file_contexts").read_text().splitlines())
        (result / "contexts/file_contexts").write_text("\n".join(lines) + "\n")
        shutil.copy(source / "config/appconfig-mcs/lxc_contexts", result / "contexts")
        (result / recipe.name).write_text(ADDITIONS)
        result.rename(COMPILED)


def enforce() -> None:
    """Load the policy and enforce it. Runtimes find their labels through /etc/selinux/config (selinux_config(5), lxc_contexts)."""
    assert machine.is_inside(), "this would change the real machine"
    shutil.copytree(COMPILED, "/etc/selinux/default", dirs_exist_ok=True)
    Path("/etc/selinux/config").write_text("SELINUX=enforcing\nSELINUXTYPE=default\n")
    run("mount", "-t", "selinuxfs", "selinuxfs", SELINUXFS)
    with (SELINUXFS / "load").open("wb", buffering=0) as load:  # the kernel takes it only in one write
        load.write((COMPILED / "policy").read_bytes())
    (SELINUXFS / "enforce").write_text("1")


def label(*paths: Path | str) -> None:
    """Give files, and all below them, the labels that the policy has for their paths."""
    run(PACKAGES / "sbin/setfiles", "-F", "-m", COMPILED / "contexts/file_contexts", *paths)


def type_of(context: str) -> str:
    """Return the type in "user:role:type:level"."""
    return context.split(":")[2]


def denials() -> set[Denial]:
    """Return the denials in the kernel's log, including those that a permissive domain was spared."""
    return {Denial(*found) for found in DENIAL.findall(run("dmesg"))}
