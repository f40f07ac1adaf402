"""What the backends that speak BGP declare about their parameter `bgp`. `sessions` reads its value."""

from moorings_core.config.parameter_types import LABELS, TEXT
from moorings_core.ports.needs import Need
from moorings_core.ports.shapes import Either, Field, Flag, ListOf, Record, Text, Whole, Words

BIRD = Need("bird", ["bird"], ["bird2"], when=lambda parameters: parameters.get("bgp"), purpose="BGP", service="bird")
AS_NUMBER = Whole(1, (1 << 32) - 1)
HOLD_TIME = Whole(0, 65535)
EXPRESSION = Record(
    (
        Field("key", Text(), required=True),
        Field("operator", Words(("In", "NotIn", "Exists", "DoesNotExist")), required=True),
        Field("values", ListOf(Text())),
    )
)
SELECTOR = Record((Field("matchLabels", LABELS), Field("matchExpressions", ListOf(EXPRESSION))), others=Text())
NODE_ASN = Record(
    (
        Field("nodeSelector", SELECTOR, "the nodes, by labels or a label selector", required=True),
        Field("asn", AS_NUMBER, "their AS number", required=True),
    )
)
PEER = Record(
    (
        Field("address", Text(), "the router's IP address", required=True),
        Field("asn", AS_NUMBER, "the router's AS number", required=True),
        Field("password", TEXT, "the session's TCP MD5 password"),
        Field("hold", HOLD_TIME, "the session's hold time in seconds", "as `bgp.hold`"),
        Field("bfd", Either((Flag(), Whole(10, 60_000))), "milliseconds between BFD packets; true means 100", "false"),
        Field("ebgpMultihop", Flag(), "the router may be behind other routers", "true unless it is on the node's link"),
        Field("nodeSelector", SELECTOR, "the nodes that peer with it, by labels or a label selector", "all nodes"),
    )
)
BGP = Record(
    (
        Field("asn", AS_NUMBER, "the nodes' AS number", "64512"),
        Field("nodeASNs", ListOf(NODE_ASN), "other AS numbers for some nodes; the first match counts"),
        Field("hold", HOLD_TIME, "the hold time in seconds: 0, or at least 3", "9"),
        Field("peers", ListOf(PEER), "the routers", required=True),
    )
)
