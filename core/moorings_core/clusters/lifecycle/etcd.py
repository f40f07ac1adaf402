"""Runs a member of etcd on each of several servers, with TLS and client certificates from a CA that signs nothing else.

Source: etcd's "Clustering Guide" (static bootstrap) and "Transport security model"; `etcd --help` of 3.4.
"""

from collections.abc import Mapping, Sequence

from moorings_core.base.addresses import url_host
from moorings_core.base.pki.authority import CA_DAYS, Authority, Certificate
from moorings_core.config import installation
from moorings_core.ports.cluster import StoreConfig

from . import packages, scripts
from .cluster_text import ETCD_CLIENT_PORT, ETCD_PEER_PORT, ETCD_PKI
from .host_facts import ETCD_DATA
from .hosts import Host, by_name
from .parallel import for_all

SEPARATOR = "--"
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


def is_own_etcd(store: StoreConfig | None) -> bool:
    """Whether a store is the etcd that runs on the servers. Pure."""
    return store is not None and store.backend == "etcd" and store.parameters.get("cert") == f"{ETCD_PKI}/member.crt"


async def install(host: Host, address: str, flags: Sequence[str], authority: Authority) -> None:
    """Start a member. Raises ScriptFailed."""
    unit = installation.unit_file("etcd")
    certificate = authority.issue(f"etcd:{host.name}", hosts=[address, "127.0.0.1"], days=CA_DAYS)
    keys = {"ca.key": authority.certificate.key_pem, "ca.crt": authority.cert_pem}
    keys |= {"member.key": certificate.key_pem, "member.crt": certificate.cert_pem}
    if "etcd" not in host.facts.programs:  # the only server needs it just to move
        await host.connection.change(packages.install_script(packages.ETCD_MEMBER.packages))
    await host.connection.change(
        "".join(scripts.write_file(f"{ETCD_PKI}/{name}", content) for name, content in keys.items())
        + scripts.write_file(str(unit), UNIT.format(flags=" ".join(flags)).encode(), 0o644)
        + f"mkdir -p -m 700 {ETCD_DATA}\nsystemctl daemon-reload\nsystemctl enable {unit.name}\nsystemctl restart {unit.name}\n"
        + scripts.note_finished("etcd", flags)
    )


async def start_stopped(members: Sequence[Host]) -> None:
    """Start the members that are installed and don't run. Raises StepFailed."""
    unit = installation.unit_file("etcd").name
    stopped = by_name(host for host in members if "etcd" in host.facts.units and "etcd" not in host.facts.active)
    await for_all("starting etcd", stopped, lambda host: host.connection.change(f"systemctl enable {unit}\nsystemctl restart {unit}\n"))


def member_flags(name: str, address: str, peers: Mapping[str, str], uid: str) -> list[str]:
    """Return the flags of a member. peers: the peer URLs of all, by name. Pure."""
    clients = f"https://{url_host(address)}:{ETCD_CLIENT_PORT}"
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


def peer_url(address: str) -> str:
    """Return the URL by which etcd knows the member at an address."""
    return f"https://{url_host(address)}:{ETCD_PEER_PORT}"


async def authority_of(keeper: Host) -> Authority:
    """Return a member's CA. A new one is stored before it is used, so that an interrupted run goes on with it. Raises ScriptFailed."""
    new = Authority.create("etcd").certificate
    output = await keeper.connection.change(
        f"if test ! -e {ETCD_PKI}/ca.crt; then\n"
        + scripts.write_file(f"{ETCD_PKI}/ca.key", new.key_pem)
        + scripts.write_file(f"{ETCD_PKI}/ca.crt", new.cert_pem)
        + f"fi\ncat {ETCD_PKI}/ca.crt; echo {SEPARATOR}; cat {ETCD_PKI}/ca.key\n"
    )
    certificate, _, key = output.partition(f"\n{SEPARATOR}\n")
    return Authority(Certificate(f"{certificate}\n".encode(), key.encode()))
