"""The variables of a node's programs: the caller's, without those that describe the caller's session or would redirect a program.

Source: containerd's and runc's uses of os.Getenv; sd_notify(3), sd_listen_fds(3); the documentation of Go's package runtime.
"""

import os
from collections.abc import Mapping

OF_THE_SESSION = frozenset(
    {
        *("TMPDIR", "TMP", "TEMP", "TZ", "LANGUAGE", "XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS"),
        *("NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "JOURNAL_STREAM", "KUBECONFIG"),
        *("GOMAXPROCS", "GOMEMLIMIT", "GOGC", "GODEBUG"),
    }
)
PREFIXES = ("LC_", "LISTEN_", "KUBERNETES_", "CONTAINERD_", "CNI_", "ETCD_")
"""A job in a pod has KUBERNETES_SERVICE_HOST, and etcd refuses to start if a variable repeats one of its flags"""
LOCALE = "C.UTF-8"
SYSTEM_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")


def cleaned(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables for a node. Pure."""
    kept = {name: value for name, value in variables.items() if name not in OF_THE_SESSION and not name.startswith(PREFIXES)}
    directories = [*filter(os.path.isabs, kept.get("PATH", "").split(os.pathsep)), *SYSTEM_PATH]
    return kept | {"LANG": LOCALE, "PATH": os.pathsep.join(dict.fromkeys(directories))}
