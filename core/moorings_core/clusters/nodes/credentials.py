"""Issues a node's certificate and kubeconfig on the server, for a node that joins without a token."""

from collections.abc import Sequence
from pathlib import Path

from moorings_core.base.addresses import url_host
from moorings_core.base.command_errors import BadArgument
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.join_request import MAX_NAME
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.config import installation, load_file
from moorings_core.ports.errors import MooringsError


class NoAuthority(MooringsError):
    """The key of the cluster's CA is not on this machine."""


def issue(
    node: str, addresses: Sequence[str], host: str, out: Path, *, data: Path, config_file: Path | None, force: bool, dry_run: bool
) -> None:
    """Write the credentials to `out`. host: the server's address. Raises NoAuthority, BadArgument."""
    if not (data / "pki" / "ca.key").exists():
        raise NoAuthority(f"{data}/pki/ca.key does not exist: run this where `moorings server` has run, or give its --data")
    if len(node) > MAX_NAME:
        raise BadArgument(f"the node name {node} has more than {MAX_NAME} characters: choose a shorter one, and give it as --node-name")
    files = NodeCredentials(out)
    if not force and ((out / "ca.key").exists() or (files.exist() and files.node_name() != node)):
        raise BadArgument(f"--out {out} has credentials that do not belong to {node}: choose another directory, or give --force")
    config = load_file(config_file or installation.cluster_file(data))
    if dry_run:
        return
    authority = Authority.load_or_create(data / "pki", config.name)
    files.issue(authority, config.name, f"https://{url_host(host)}:{config.server.port}", node, addresses)
    files.read()
