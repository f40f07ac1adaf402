"""All commands of the click tree, and how each relates to the rule that chooses a cluster and a namespace."""

import click

from moorings_core import cli


def walk(command, words=()):
    if not isinstance(command, click.Group):
        yield " ".join(words), command
        return
    context = click.Context(command)
    for name in command.list_commands(context):
        yield from walk(command.get_command(context, name), (*words, name))


COMMANDS = dict(walk(cli.group))


def having(*flags):
    return [(name, option) for name, command in COMMANDS.items() for option in command.params if set(flags) & set(option.opts)]


def names(*flags):
    return {name for name, _ in having(*flags)}


def _listed(reasons):
    return {name for listed in reasons.values() for name in listed.split(", ")}


FAULTS = {name for name in COMMANDS if name.startswith("fault ")} - {"fault list", "fault heal"}
WITHOUT_CHOICE = _listed(
    {
        "daemons use only --kubeconfig or their pod's service account": (
            "agent, chart apply, chart controller, chart mover, chart moves, chart moves-ended, chart uninstall, cloud run, cloud speaker, "
            "cni serve, csi, proxy, server"
        ),
        "the machines of the required cluster file are the cluster": (
            "cloud acceptance, cluster backup, cluster backups, cluster create, cluster delete, cluster reboot, cluster restore, "
            "cluster upgrade"
        ),
        "they work on the files of the host that they run on": (
            "backup, ca finish, ca rotate, credentials, doctor, install agent, install server, rekey, restore, uninstall, verify, "
            "volume scan"
        ),
        "they create or delete labs and their contexts": "demo, down, explore, export kubeconfig, kubeconfig, up",
        "they use no cluster": (
            "backends, cloud permissions, cluster bundle, completion, examples, fetch, image build, list, schema, simulate, unshare"
        ),
    }
)
WITH_CHOICE = sorted(COMMANDS.keys() - WITHOUT_CHOICE)
NEEDS_LAB = FAULTS | _listed(
    {
        "they use the lab's namespaces, processes or files": (
            "addresses, capture, dashboard, exec, export logs, fault heal, fault list, graph, image load, logs, node add, node poweroff, "
            "node remove, node shutdown, node start, reachability, send, status, traffic"
        )
    }
)
UNANNOUNCED = _listed(
    {
        "they only list or show things": (
            "access list, addresses, cluster report, dashboard, fault list, flows, graph, logs, status, token list, volume backups, "
            "volume moves"
        ),
        "standard error belongs to the program that it runs": "exec",
    }
)
WITH_PLAN = names("--yes") | {"cloud plan", "diff"}
"""The heading of the plan names the cluster, so these are silent if they end before they have one"""
WITH_OWN_NAMESPACES = _listed(
    {
        "it works in a temporary namespace": "check",
        "rights are granted only in namespaces that are named": "access grant",
        "the option selects a part of the backup": "cluster restore",
    }
)
IN_A_NAMESPACE = (names("--namespace") | {"exec"}) - WITH_OWN_NAMESPACES
ARGUMENTS = {
    **dict.fromkeys((*FAULTS, "fault heal"), "app=web"),
    **dict.fromkeys(("fault bit-flip", "fault truncate"), "app=web --file /data"),
    **dict.fromkeys(("fault black-hole", "fault mtu"), "app=web --mtu 1300"),
    **dict.fromkeys(("node poweroff", "node remove", "node shutdown", "node start", "logs"), "node-1"),
    **dict.fromkeys(("volume back", "volume backup", "volume cancel", "volume forget"), "data"),
    **dict.fromkeys(("swap proxy", "swap services"), "ipvs"),
    **dict.fromkeys(("apply", "diff"), "-f cluster.yaml"),
    "access grant": "ann -A",
    "access revoke": "ann",
    "capture": "app=web",
    "exec": "app=web true",
    "fault clock": "app=web --seconds 5",
    "fault flush": "node-1 --component proxy",
    "fault rate": "app=web --rate 1Mbit",
    "gateway trace": "http://shop.example/",
    "image load": "web:dev",
    "policy trace": "web web 80",
    "reachability": "--from app=web --to app=web",
    "send": "app=web IP()",
    "simulate-nodes": "-f simulated.yaml",
    "swap cloud": "none",
    "swap dns": "builtin",
    "swap gateway": "none",
    "swap network": "routed",
    "swap storage": "local btrfs",
    "swap store": "sqlite",
    "token delete": "abcdef",
    "trace": "pod/web pod/web:80 --computed",
    "traffic": "http://web/ --from app=web",
    "volume delete-backup": "abcd",
    "volume move": "data --size 1Gi",
    "volume restore": "--latest",
    "what-if": "--add pod.yaml",
}
"""What a command needs in order to get as far as its cluster"""
