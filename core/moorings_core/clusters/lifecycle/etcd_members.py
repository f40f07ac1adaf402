"""Lists and changes the members of etcd. Its source runs on a server, so it imports only the standard library.

Source: etcd's "Runtime reconfiguration", and "Why gRPC gateway" for the JSON form of the calls.
"""

import itertools
import json
import ssl
import sys
import time
from contextlib import closing
from http.client import HTTPException, HTTPSConnection
from typing import Any

CALL_SECONDS = 8
RETRY_SECONDS = 0.5


class EtcdRefused(Exception):
    """etcd has answered with an error."""


def call(endpoint: str, keys: str, path: str, request: dict[str, object]) -> Any:
    """Return the answer to a call. keys: the directory with a member's certificates."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{keys}/ca.crt")
    context.load_cert_chain(f"{keys}/member.crt", f"{keys}/member.key")
    with closing(HTTPSConnection(endpoint, context=context, timeout=CALL_SECONDS)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    if response.status != 200:
        raise EtcdRefused(body)
    return json.loads(body)


def members(endpoint: str, keys: str) -> dict[str, Any]:
    """Return the members by peer URL. 3.4 lists them from its own state, so a linearizable read first shows that this is current."""
    call(endpoint, keys, "kv/range", {"key": "AA=="})
    return {member["peerURLs"][0]: member for member in call(endpoint, keys, "cluster/member/list", {})["members"]}


def change(endpoint: str, keys: str, verb: str, url: str) -> None:
    """Add a learner, promote it or remove a member, unless that has happened."""
    member = members(endpoint, keys).get(url)
    if verb == "add" and member is None:
        call(endpoint, keys, "cluster/member/add", {"peerURLs": [url], "isLearner": True})
    elif member and (verb == "remove" or (verb == "promote" and member.get("isLearner"))):
        call(endpoint, keys, f"cluster/member/{verb}", {"ID": member["ID"]})


def main(seconds: str, keys: str, verb: str, url: str, *endpoints: str) -> None:
    """Print by peer URL whether each member has started and votes.

    etcd refuses changes until its members have been connected for five seconds, and a promotion until the learner has caught up.
    """
    deadline = time.monotonic() + float(seconds)
    for attempt, endpoint in enumerate(itertools.cycle(endpoints), 1):
        try:
            if verb != "list":
                change(endpoint, keys, verb, url)
            found = members(endpoint, keys)
        except (EtcdRefused, HTTPException, OSError) as error:
            if time.monotonic() > deadline and attempt >= len(endpoints):
                sys.exit(
                    f"etcd at {endpoint} can't {verb} {url or 'its members'}: {error}. See `journalctl -u moorings-etcd` on the servers"
                )
            time.sleep(RETRY_SECONDS)
        else:
            json.dump({peer: bool(member.get("name")) and not member.get("isLearner") for peer, member in found.items()}, sys.stdout)
            return


if __name__ == "__main__":
    main(*sys.argv[1:])
