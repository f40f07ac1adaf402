"""How `moorings --help` groups the commands, and what is suggested for a command that does not exist."""

from collections.abc import Collection

from moorings_core.base.suggestions import nearest

SECTIONS = {
    "Get started": "demo doctor examples backends schema completion",
    "Labs (clusters in namespaces of this machine)": "up down list status kubeconfig fetch node image exec logs export verify unshare",
    "Test in a lab": "fault explore traffic trace reachability capture send addresses graph dashboard",
    "Change and inspect a cluster": "apply diff swap volume check flows policy gateway cloud wireguard cis",
    "Clusters on hosts or in a cloud": "cluster install uninstall access token credentials upgrade backup restore ca rekey",
    "Plan capacity": "what-if simulate simulate-nodes",
    "Run a component": "server agent cni proxy csi chart",
}
OTHERS = "Commands of other packages"
CREATE = "`moorings up` creates a lab, and `moorings cluster create` a cluster on hosts or in a cloud."
DELETE = "`moorings down` deletes a lab, and `moorings cluster delete` a cluster on hosts or in a cloud."
EQUIVALENTS = {
    **dict.fromkeys(("create", "deploy", "init", "start"), CREATE),
    **dict.fromkeys(("delete", "destroy", "rm", "stop"), DELETE),
    **dict.fromkeys(("get", "describe"), "Use kubectl for a cluster's objects, and `moorings list` for labs."),
    **dict.fromkeys(("ls", "ps"), "Did you mean 'list'?"),
    **dict.fromkeys(("shell", "ssh"), "`moorings exec NODE -- sh` opens a shell on a lab's node."),
    "help": "Use `moorings --help` or `moorings COMMAND --help`.",
    "version": "Use `moorings --version`.",
}
"""Advice for the commands that users know from kind, containerlab, docker and kubectl"""


def sections(commands: Collection[str]) -> dict[str, list[str]]:
    """Return the installed commands by the title of their section. Empty sections are left out."""
    listed = {title: [name for name in names.split() if name in commands] for title, names in SECTIONS.items()}
    listed[OTHERS] = sorted(set(commands).difference(*listed.values()))
    return {title: names for title, names in listed.items() if names}


def unknown_command(name: str, commands: Collection[str]) -> str:
    """Return the error message for a command that does not exist."""
    similar = nearest(name, commands)
    advice = EQUIVALENTS.get(name) or (f"Did you mean {similar!r}?" if similar else "")
    return f"No such command {name!r}. {advice}".rstrip()
