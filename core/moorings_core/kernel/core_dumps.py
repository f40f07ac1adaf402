"""Core dumps: those of a server or an agent would hold keys and Secrets in clear text.

Source: core(5), setrlimit(2). The kernel passes the limit on to a handler of a piped core_pattern, and systemd-coredump(8) honours it.
"""

import resource


def disable() -> None:
    """Set the soft limit to 0; `prlimit --core=unlimited: --pid PID` raises it again for debugging."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))
