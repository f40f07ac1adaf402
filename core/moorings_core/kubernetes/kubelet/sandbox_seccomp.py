"""The seccomp profile of pod sandboxes (pause containers), which only allows what a waiting process needs.

Upstream gives sandboxes the runtime's default profile, which is made for any program: to translate it takes runc and crun longer than
all else that they do for a sandbox. What is here is what they themselves call once the profile holds, and what a program that waits
needs. Source: OCI runtime specification, config-linux, seccomp; the kubelet's generatePodSandboxLinuxConfig.
"""

import json
from pathlib import Path

from moorings_core.base import atomic_files

NAME = "sandbox-seccomp.json"
ALLOWED = """
access arch_prctl brk capget capset chdir clock_gettime clock_nanosleep clone clone3 close close_range dup dup2 dup3 epoll_create1
epoll_ctl epoll_pwait epoll_pwait2 epoll_wait eventfd2 execve execveat exit exit_group faccessat faccessat2 fchdir fcntl fstat fstatfs
futex getcwd getdents64 getegid geteuid getgid getgroups getpgid getpid getppid getrandom getrlimit getsid gettid gettimeofday getuid
ioctl kill lseek lstat madvise membarrier mmap mprotect mremap munmap nanosleep newfstatat open openat openat2 pause pipe2 poll ppoll
prctl pread64 prlimit64 pselect6 pwrite64 read readlink readlinkat readv restart_syscall rseq rt_sigaction rt_sigpending rt_sigprocmask
rt_sigreturn rt_sigsuspend rt_sigtimedwait sched_getaffinity sched_yield select set_robust_list set_tid_address setgid setgroups
setresgid setresuid setrlimit setsid setuid sigaltstack stat statfs statx tgkill umask uname wait4 waitid write writev
"""
"""System calls by name; those that a machine has not are passed over."""


def install(directory: Path) -> Path:
    """Write the profile into a directory, unless it is there; return its path. Raises OSError."""
    path, text = directory / NAME, json.dumps(profile()).encode()
    if not path.exists() or path.read_bytes() != text:
        atomic_files.write(path, text)
    return path


def profile() -> dict[str, object]:
    """Return the profile; calls of other architectures than the machine's are refused, too."""
    return {"defaultAction": "SCMP_ACT_ERRNO", "syscalls": [{"names": ALLOWED.split(), "action": "SCMP_ACT_ALLOW"}]}
