"""Makes room in etcd for a member that has lost its data. Its source runs on a server, so it imports only the standard library.

Source: etcd's "Runtime reconfiguration" (replace a failed machine), and "Why gRPC gateway" for the JSON form of the calls.
"""

from __future__ import annotations

import json
import ssl
import sys
import time
from http.client import HTTPException, HTTPSConnection
from typing import Any

CALL_SECONDS = 20
RETRY_SECONDS = 0.5


class EtcdRefused(Exception):
    """etcd has answered with an error."""


def call(endpoint: str, keys: str, verb: str, request: dict[str, object]) -> Any:
    """Return the answer to a call of the service Cluster. keys: the directory with a member's certificates."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{keys}/ca.crt")
    context.load_cert_chain(f"{keys}/member.crt", f"{keys}/member.key")
    connection = HTTPSConnection(endpoint, context=context, timeout=CALL_SECONDS)
    try:
        connection.request("POST", f"/v3/cluster/member/{verb}", json.dumps(request))
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    finally:
        connection.close()
    if response.status != 200:
        raise EtcdRefused(body)
    return json.loads(body)


def replace(endpoint: str, keys: str, lost: list[str]) -> None:
    """Remove the members with these peer URLs, and add the first one again. Each counts for the quorum from then on, so the others wait."""
    for member in call(endpoint, keys, "list", {})["members"]:
        if set(member["peerURLs"]) <= set(lost):
            call(endpoint, keys, "remove", {"ID": member["ID"]})
    call(endpoint, keys, "add", {"peerURLs": lost[:1]})


def main(seconds: str, endpoint: str, keys: str, *lost: str) -> None:
    """etcd refuses changes until its members have been connected for five seconds."""
    deadline = time.monotonic() + float(seconds)
    while True:
        try:
            replace(endpoint, keys, list(lost))
        except (EtcdRefused, HTTPException, OSError) as error:
            if time.monotonic() > deadline:
                sys.exit(f"etcd at {endpoint} does not accept a new member: {error}. See `journalctl -u moorings-etcd` on the servers")
            time.sleep(RETRY_SECONDS)
        else:
            return


if __name__ == "__main__":
    main(*sys.argv[1:])
