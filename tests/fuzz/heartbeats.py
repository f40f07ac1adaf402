"""A series of metal's heartbeats. They are signed here, or no mutation would get past the digest."""

import hmac
import ipaddress

from moorings_cloud.metal import heartbeat
from moorings_cloud.metal.heartbeat_listener import Listener

KEY = b"key"
SEPARATOR = b"\xfe\xfd"


def seeds():
    claims = heartbeat.Claims({f"192.0.2.{number}": number for number in range(heartbeat.ENTRIES + 1)})
    datagrams = [*heartbeat.encode("a", 1, 1, 1, claims, KEY), *heartbeat.encode("a", 1, 2, 1, heartbeat.Claims({"fd00::1": 1}), KEY)]
    return [SEPARATOR.join(datagram[heartbeat.DIGEST_BYTES :] for datagram in datagrams)]


def check(data):
    listener = Listener()
    for body in data.split(SEPARATOR)[:16]:
        assert heartbeat.decode(bytes(heartbeat.DIGEST_BYTES) + body, KEY) is None
        beat = heartbeat.decode(hmac.digest(KEY, body, "sha256")[: heartbeat.DIGEST_BYTES] + body, KEY)
        if beat is None:
            continue
        assert body[heartbeat.HEAD.size :] == beat.node.encode() + beat.entries
        assert len(beat.node.encode()) == body[heartbeat.HEAD.size - 1]
        if heard := listener.take(beat):
            for address in heard.changed:
                ipaddress.ip_address(address)
            if beat.parts == 1:
                assert heard.claims == heartbeat.claims_of(beat.entries)
        assert listener.take(beat) is None
