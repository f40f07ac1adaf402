"""Signs the certificate of a node that joins with a token, once for each token, and deletes tokens that have expired.

A request takes its token by a write to the Secret that names the version, so of two requests only one can.
"""

import ipaddress
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from moorings_core.base.pki import join_request, join_token
from moorings_core.base.pki.csr_signing import SignRequest
from moorings_core.base.pki.join_request import Address, JoinRequest
from moorings_core.client.resources import CERTIFICATE_SIGNING_REQUESTS, ENDPOINT_SLICES, NODES, SECRETS
from moorings_core.kubernetes.controllers.controller_ref import no_keys
from moorings_core.ports import timestamps
from moorings_core.ports.client import Delete, Update
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import Conflict, NotFound
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, resource_version_of, status_of
from moorings_core.ports.ranges import ClusterRanges, is_within

from .certificate_decisions import grant, is_over, refuse
from .framework import Intent, LiveRead, Result, View, Watch, WorkKey
from .recorded_ranges import record_in, watch_record

USER = "system:bootstrap:"
NO_TOKEN = "-"
BY_TOKEN = "join token"
BY_ADDRESS = "node address"
FETCH = timedelta(minutes=5)
"""How long a token lives on once it is taken: the node reads its certificate with it"""


class NodeJoin:
    """Its keys are the ids of tokens."""

    name = "node-join-controller"

    def __init__(self, sign: SignRequest, config: ClusterConfig) -> None:
        self._sign, self._ranges = sign, ClusterRanges(config.network.pod_cidrs, config.services.cidrs)

    def watches(self) -> Sequence[Watch]:
        """Reads requests and tokens; nodes and the API's endpoints for names and addresses that are taken."""
        requests = Watch(CERTIFICATE_SIGNING_REQUESTS, _of_request, {BY_TOKEN: _token_of})
        nodes = Watch(NODES, no_keys, {BY_ADDRESS: _addresses})
        return requests, Watch(SECRETS, _of_secret), nodes, Watch(ENDPOINT_SLICES, no_keys), watch_record()

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one token, and the first of its requests that waits."""
        name = join_token.PREFIX + key[1]
        cached = view.get(SECRETS, name, join_token.NAMESPACE)
        secret = cached if cached is not None and _is_join_token(cached) else None
        end = join_token.expiration(secret) if secret else None
        if secret is not None and end is not None and end <= now:
            version = resource_version_of(secret)
            return Result([Intent(Delete(SECRETS, join_token.NAMESPACE, name, version=version), ignored_errors=(Conflict, NotFound))])
        waiting = view.by_index(CERTIFICATE_SIGNING_REQUESTS, BY_TOKEN, key[1])
        if waiting and cached is None:
            question = LiveRead(SECRETS, join_token.NAMESPACE, name)  # the cache may not have a new token yet
            if question not in view.answers:
                return Result(reads=[question])
            if not isinstance(view.answers[question], NotFound):
                return Result(requeue_after=1)
        intents = [self._answer(waiting[0], secret, view, now)] if waiting else []
        return Result(intents, requeue_after=None if end is None else (end - now).total_seconds() + 1)

    def _answer(self, request: Object, secret: Object | None, view: View, now: datetime) -> Intent:
        try:
            if secret is None or "deletionTimestamp" in secret["metadata"]:
                raise ValueError("it was not created with an existing join token: run `moorings token create`")
            asked, annotations = join_request.read(request), annotations_of(secret)
            used_by = annotations.get(join_token.USED_BY)
            if used_by is None:
                self._check(asked, annotations.get(join_token.NODE, ""), view)
                return _take(secret, asked, now)
            if used_by != f"{asked.node} {asked.digest}":
                raise ValueError(f"the token was used by {used_by.partition(' ')[0]}: run `moorings token create` for each node")
            return grant(request, self._sign(asked.pem, join_request.USAGES, None, now), "the node has presented a join token", now)
        except ValueError as error:
            return refuse(request, "JoinRefused", str(error), now)

    def _check(self, asked: JoinRequest, only: str, view: View) -> None:
        """Raise ValueError where the certificate would let its holder pass for another node, a Service or the API server."""
        name = asked.node
        if only and only != name:
            raise ValueError(f"the token is for the node {only}")
        if not only and view.get(NODES, name) is not None:
            raise ValueError(f"the node {name} exists: to replace it, run `moorings token create --node {name}`")
        labels = name.split(".")
        if name in ("localhost", "kubernetes", "kubernetes.default") or "svc" in labels[1:] or labels[-1].isdigit():
            raise ValueError(f"{name} could be mistaken for a Service or an address: give another --node-name")
        for address in asked.addresses:
            if owner := self._owner(address, name, view):
                raise ValueError(f"{address} is {owner}: give another --node-ip, or use `moorings credentials`")

    def _owner(self, address: Address, node: str, view: View) -> str:
        servers = (view.get(ENDPOINT_SLICES, "kubernetes", "default") or {}).get("endpoints") or ()
        if any(str(address) in server["addresses"] for server in servers):
            return "the address of an API server"
        is_mapped = isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped is not None
        ranges = record_in(view) or self._ranges
        if is_mapped or address.is_loopback or address.is_unspecified or is_within(str(address), (*ranges.services, *ranges.pods_in_use)):
            return "no address of a node"
        others = {name_of(each) for each in view.by_index(NODES, BY_ADDRESS, str(address))} - {node}
        return f"the address of the node {min(others)}" if others else ""


def _take(secret: Object, asked: JoinRequest, now: datetime) -> Intent:
    annotations = {**annotations_of(secret), join_token.USED_BY: f"{asked.node} {asked.digest}"}
    data = (secret.get("data") or {}) | {"expiration": join_token.encoded(timestamps.stamp(now + FETCH))}
    taken = secret | {"metadata": secret["metadata"] | {"annotations": annotations}, "data": data}
    return Intent(Update(SECRETS, taken), ignored_errors=(Conflict, NotFound))


def _is_join_token(secret: Object) -> bool:
    return secret.get("type") == join_token.TYPE and join_token.LABEL in labels_of(secret)


def _token_of(request: Object) -> list[str]:
    """Return the id of the token with which a request was made that still waits."""
    spec, user = request["spec"], request["spec"].get("username", "")
    if spec.get("signerName") != join_request.SIGNER or is_over(request):
        return []
    return [user.removeprefix(USER) if user.startswith(USER) and join_token.GROUP in (spec.get("groups") or ()) else NO_TOKEN]


def _of_request(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return [("", token) for request in (old, new) if request is not None for token in _token_of(request)]


def _of_secret(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    secret = new or old
    return [("", name_of(secret).removeprefix(join_token.PREFIX))] if secret and _is_join_token(secret) else []


def _addresses(node: Object) -> list[str]:
    return [address["address"] for address in status_of(node).get("addresses") or ()]
