"""The contract of DNS: moorings_core.ports.dns, with a real client in a pod's namespace."""

from .dns_records import Records
from .dns_serving import Serving


class DnsContract(Records, Serving):
    """What the DNS server of every node must do."""
