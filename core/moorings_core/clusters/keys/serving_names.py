"""The names and addresses in a server's certificate. They follow --advertise and the extra names at every start.

The first address of its family is the advertised one, in the certificates of every release: that tells which address the server had
before. An address of the other family may precede it, as in a lab.
"""

import ipaddress
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.pki import ca_rotation, file_set, renewal
from moorings_core.base.pki.authority import Authority, ordered_hosts
from moorings_core.base.pki.kubeconfig import with_moved_server
from moorings_core.ports.cluster import ClusterConfig

log = get_logger(__name__)
SERVICE_NAMES = ("kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local")


def wanted_names(config: ClusterConfig, advertise: str, extra: Sequence[str] = ()) -> list[str]:
    """Return what the certificate of a server must be valid for. Pure."""
    service = config.services.api_address
    with suppress(ValueError):
        advertise = str(ipaddress.ip_address(advertise))
    configured = [*config.server.certificate_names, *filter(None, [config.server.address])]
    return list(dict.fromkeys([advertise, "127.0.0.1", "localhost", service, *SERVICE_NAMES, *configured, *extra]))


def follow_names(pki: Path, wanted: Sequence[str]) -> None:
    """Issue the certificate again if it lacks a name or the address has changed. A failure is reported, and the server starts."""
    try:
        file_set.finish(pki)
        present = ordered_hosts((pki / "server.crt").read_bytes())
        if _former_address(present, wanted[0]) not in ("", wanted[0]) or not set(wanted) <= set(present):
            _issue(pki, present, wanted)
    except (OSError, ValueError) as error:
        log.warning("the server's certificate keeps its names", error=str(error))
        problems.report("certificate", f"{pki}/server.crt was not issued for {', '.join(wanted)}: {error}")


def _issue(pki: Path, present: Sequence[str], wanted: Sequence[str]) -> None:
    """Other names stay, because an administrator may have added them by hand; the former address may be another host's by now."""
    rotation = ca_rotation.load(pki)
    authority = rotation.serving[0].authority() if rotation else Authority.load_or_create(pki, "")
    if not rotation and not renewal.is_issued_by(authority.cert_pem, (pki / "server.crt").read_bytes()):
        raise ValueError("it is not from the cluster's authority: replace it, or delete it to have a new one issued")
    former = _former_address(present, wanted[0])
    hosts = list(dict.fromkeys([*wanted, *(host for host in present if host != former)]))
    certificate = authority.issue("kube-apiserver", hosts=hosts)
    files = {"server.crt": certificate.cert_pem, "server.key": certificate.key_pem}
    with suppress(FileNotFoundError, ValueError):
        files["admin.kubeconfig"] = with_moved_server((pki / "admin.kubeconfig").read_bytes(), former, wanted[0])
    file_set.replace(pki, files)
    log.info("certificate issued for new names", names=",".join(hosts))


def _former_address(present: Sequence[str], advertise: str) -> str:
    """Return the address that a certificate was issued for, or "" if that was a name. Loopback is in every certificate."""
    if not present or not _family(present[0]):
        return ""
    candidates = (present[0], *(host for host in present if host != "127.0.0.1"))
    return next((host for host in candidates if _family(host) == _family(advertise) != 0), present[0])


def _family(host: str) -> int:
    """Return the IP version, or 0 for a name."""
    with suppress(ValueError):
        return ipaddress.ip_address(host).version
    return 0
