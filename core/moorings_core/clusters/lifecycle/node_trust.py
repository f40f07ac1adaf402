"""Finds the hosts whose node credentials don't fit the cluster's CA, as after the restore of a backup from before a rotation."""

import shlex

from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.renewal import is_issued_by
from moorings_core.base.pki.trust_bundle import certificates_of
from moorings_core.config import installation

from .hosts import Host

CREDENTIALS = NodeCredentials(installation.CLUSTER_FILE.parent)
SEPARATOR = "@@"
FORGET_SCRIPT = f"rm -f {shlex.join(map(str, (CREDENTIALS.kubeconfig, CREDENTIALS.authority, CREDENTIALS.former_authorities)))}\n"
"""Makes the next `moorings install agent` use its token"""


async def has_other_authority(host: Host, bundle: bytes) -> bool:
    """Whether a host has joined, and has to join again to work with a cluster's CAs. Raises ScriptFailed."""
    if "agent" not in host.facts.data:
        return False
    script = f"cat {CREDENTIALS.authority} 2>/dev/null || :\necho {SEPARATOR}\ncat {CREDENTIALS.certificate} 2>/dev/null || :\n"
    trusted, _, certificate = (await host.connection.read(script)).partition(SEPARATOR)
    return not is_mutual(bundle, trusted.encode(), certificate.encode())


def is_mutual(bundle: bytes, trusted: bytes, certificate: bytes) -> bool:
    """Whether a node trusts all of a cluster's CAs, and one of them has issued its certificate. Pure."""
    authorities = certificates_of(bundle)
    return set(authorities) <= set(certificates_of(trusted)) and any(is_issued_by(authority, certificate) for authority in authorities)
