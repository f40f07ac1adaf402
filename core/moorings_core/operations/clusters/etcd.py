"""Runs a member of etcd on each of several servers, with TLS and client certificates from a CA that signs nothing else.

Source: etcd's "Clustering Guide" (static bootstrap) and "Transport security model"; `etcd --help` of 3.4.
"""

from __future__ import annotations

import inspect
import shlex
from collections.abc import Mapping, Sequence

from moorings_core.addresses import url_host
from moorings_core.config import installation
from moorings_core.pki.authority import CA_DAYS, Authority, Certificate
from moorings_core.ports.cluster import ClusterConfig

from . import etcd_members, scripts
from .cluster_text import ETCD_CLIENT_PORT, ETCD_PEER_PORT, ETCD_PKI
from .host_facts import ETCD_DATA
from .hosts import Host, by_name
from .parallel import for_all

SEPARATOR = "--"
REPLACEMENT_SECONDS = 120
UNIT = """\
# Written by `moorings install`, for `moorings cluster create`. For changes of your own: systemctl edit moorings-etcd
[Unit]
Description=etcd for moorings
Wants=network-online.target
After=network-online.target time-sync.target
Before=moorings-server.service
StartLimitIntervalSec=0

[Service]
# etcd 3.4 starts on arm64 only with this.
Environment=ETCD_UNSUPPORTED_ARCH=arm64
ExecStart=/usr/bin/env etcd {flags}
Restart=always
RestartSec=1
LimitNOFILE=65536
OOMScoreAdjust=-999

[Install]
WantedBy=multi-user.target
"""


async def install_etcd(config: ClusterConfig, servers: Sequence[Host], uid: str) -> None:
    """Start the members that don't run, and replace those without data. The servers' start waits for their quorum. Raises MooringsError."""
    members = {host.name: host.server_address(config) for host in servers}
    lost = by_name(lost_members(servers))
    kept = [host for host in servers if host.name not in lost]
    pending = [host for host in kept if not scripts.is_finished(host, "etcd", member_flags(host.name, members, uid))]
    if not (pending or lost):
        return
    authority = await _authority(kept[0])
    unit = installation.unit_file("etcd")

    async def install(host: Host, flags: Sequence[str]) -> None:
        certificate = authority.issue(f"etcd:{host.name}", hosts=[members[host.name], "127.0.0.1"], days=CA_DAYS)
        keys = {"ca.key": authority.certificate.key_pem, "ca.crt": authority.cert_pem}
        keys |= {"member.key": certificate.key_pem, "member.crt": certificate.cert_pem}
        await host.connection.change(
            "".join(scripts.write_file(f"{ETCD_PKI}/{name}", content) for name, content in keys.items())
            + scripts.write_file(str(unit), UNIT.format(flags=" ".join(flags)).encode(), 0o644)
            + f"mkdir -p -m 700 {ETCD_DATA}\nsystemctl daemon-reload\nsystemctl enable {unit.name}\nsystemctl restart {unit.name}\n"
            + scripts.note_finished("etcd", member_flags(host.name, members, uid))
        )

    async def rejoin(host: Host) -> None:
        # Emptied first: a member that an interrupted run has just started must not keep the ID that is removed next.
        await host.connection.change(f"test ! -e {unit} || systemctl stop {unit.name}\nrm -rf {ETCD_DATA}/member\n")
        await kept[0].connection.change(_replacement_script(kept[0], members, list(lost)))
        del lost[host.name]
        present = {name: address for name, address in members.items() if name not in lost}
        await install(host, [*member_flags(host.name, present, uid), "--initial-cluster-state=existing"])

    await for_all("starting etcd", by_name(pending), lambda host: install(host, member_flags(host.name, members, uid)))
    for host in list(lost.values()):
        await for_all("replacing a member of etcd", by_name([host]), rejoin)


def lost_members(servers: Sequence[Host]) -> list[Host]:
    """Return the servers whose member has no data. Before any server has started, such a member is merely new. Pure."""
    has_run = any("server" in host.facts.data for host in servers)
    return [host for host in servers if has_run and "etcd" not in host.facts.data]


def member_flags(name: str, members: Mapping[str, str], uid: str) -> list[str]:
    """Return the flags of a member. members: the addresses of all, by name. Pure."""
    peers = {member: _peer_url(address) for member, address in members.items()}
    clients = f"https://{url_host(members[name])}:{ETCD_CLIENT_PORT}"
    tls = {
        "client-cert-auth": "true",
        "trusted-ca-file": f"{ETCD_PKI}/ca.crt",
        "cert-file": f"{ETCD_PKI}/member.crt",
        "key-file": f"{ETCD_PKI}/member.key",
    }
    flags = {
        "name": name,
        "data-dir": ETCD_DATA,
        "listen-client-urls": clients,
        "advertise-client-urls": clients,
        "listen-peer-urls": peers[name],
        "initial-advertise-peer-urls": peers[name],
        "initial-cluster": ",".join(f"{member}={url}" for member, url in peers.items()),
        "initial-cluster-token": uid,
        **tls,
        **{f"peer-{flag}": value for flag, value in tls.items()},
        "pre-vote": "true",  # a member that returns from a partition would force an election
        "logger": "zap",
        "log-level": "warn",
    }
    return [f"--{flag}={value}" for flag, value in flags.items()]


def _peer_url(address: str) -> str:
    return f"https://{url_host(address)}:{ETCD_PEER_PORT}"


def _replacement_script(keeper: Host, members: Mapping[str, str], lost: Sequence[str]) -> str:
    assert keeper.facts.platform
    python = [keeper.facts.pythons[keeper.facts.platform.python], "-Ic", inspect.getsource(etcd_members)]
    endpoint = f"{url_host(members[keeper.name])}:{ETCD_CLIENT_PORT}"
    return shlex.join([*python, str(REPLACEMENT_SECONDS), endpoint, ETCD_PKI, *(_peer_url(members[name]) for name in lost)]) + "\n"


async def _authority(keeper: Host) -> Authority:
    """The CA is stored before it is used, so that a run that was interrupted goes on with the same one."""
    new = Authority.create("etcd").certificate
    output = await keeper.connection.change(
        f"if test ! -e {ETCD_PKI}/ca.crt; then\n"
        + scripts.write_file(f"{ETCD_PKI}/ca.key", new.key_pem)
        + scripts.write_file(f"{ETCD_PKI}/ca.crt", new.cert_pem)
        + f"fi\ncat {ETCD_PKI}/ca.crt; echo {SEPARATOR}; cat {ETCD_PKI}/ca.key\n"
    )
    certificate, _, key = output.partition(f"\n{SEPARATOR}\n")
    return Authority(Certificate(f"{certificate}\n".encode(), key.encode()))
