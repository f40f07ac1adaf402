"""Every command with --dry-run, and arguments for it. tests/unit/cli/test_conventions.py checks that none is missing."""

import json

OF_A_SERVER = {
    "backup": "saved --data data",
    "restore": "saved --data new",
    "rekey": "--data data",
    "credentials": "node-1 --address 127.0.0.1 --server 127.0.0.1 --out node-1 --data data",
    "install server": "--foreground --data new --advertise 127.0.0.1",
}
OF_A_LAB = {
    "down": "",
    "export logs": "",
    "export kubeconfig": "--kubeconfig {directory}/config",
    "fault flush": "node-1 --component services",
    "fault truncate": "node-1 --program agent --file sample",
    "node remove": "node-1 --force",
    "swap proxy": "ebpf",
    "token delete": "{token}",
    "volume forget": "--all",
}
ELSEWHERE = (
    *("apply", "cluster create", "cluster upgrade", "cluster reboot", "cluster delete", "cluster restore", "cloud apply", "cloud sweep"),
    *(f"swap {port}" for port in ("cloud", "dns", "gateway", "network", "services", "storage", "store")),
    *(f"volume {verb}" for verb in ("move", "back", "cancel", "delete-backup")),
    "cloud acceptance",
    "fault bit-flip",
    *("access revoke", "ca rotate", "ca finish", "install agent", "uninstall", "cni serve", "proxy", "wireguard rotate-key"),
)
"""They need a cloud, a host, a backend or a volume of their own, and are left to the suites that have one"""


def plan_of(output):
    """Return the plan that is a command's whole output."""
    plan = json.loads(output)
    assert plan.keys() >= {"target", "server", "steps"}
    for step in plan["steps"]:
        assert step.keys() == {"subject", "change", "method", "scope", "losses", "refusals", "notes"}
    return plan
