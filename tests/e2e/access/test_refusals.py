"""Refused requests leave nothing in the memory of `moorings server`. Every request has a text that no earlier one had."""

import http.client
import itertools
import json
import os
import ssl
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import pytest

from moorings_core.base.scheme.protobuf_encoding import delimited

MB = 1 << 20
DEFAULT = "/api/v1/namespaces/default"
REVIEWS = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
POLICIES = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"


class Refusal(NamedTuple):
    """A request and its status. TEXT stands for the new text. user: a service account without roles, one with `edit`, or none."""

    status: int
    path: str
    body: object = None
    user: str = "editor"
    headers: tuple = ()
    method: str = ""


def named(**fields):
    return {"metadata": {"name": "a"}, **fields}


def typed(content_type):
    return (("Content-Type", f"application/{content_type}"),)


def protobuf(text):
    return b"k8s\0" + delimited(1, delimited(1, b"v1") + delimited(2, text.encode()))


KINDS = {
    "no credentials": Refusal(403, "/apis/TEXT/v1/things", user=""),
    "wrong token": Refusal(401, "/api", user="", headers=(("Authorization", "Bearer TEXT"),)),
    "forbidden resource": Refusal(403, "/api/v1/TEXT", user="nobody"),
    "forbidden namespace": Refusal(403, "/api/v1/namespaces/TEXT/pods", user="nobody"),
    "forbidden URL": Refusal(403, "/TEXT", user="nobody", headers=(("User-Agent", "TEXT"), ("X-TEXT", "a"))),
    "impersonation": Refusal(403, "/api", user="nobody", headers=(("Impersonate-User", "TEXT"),)),
    "missing object": Refusal(404, f"{DEFAULT}/pods/TEXT"),
    "field selector": Refusal(400, f"{DEFAULT}/pods?watch=1&fieldSelector=TEXT%3Da"),
    "media type": Refusal(415, REVIEWS, {}, "nobody", typed("TEXT")),
    "broken JSON": Refusal(400, REVIEWS, lambda text: f'{{"a": "{text}" !', "nobody"),
    "broken YAML": Refusal(400, REVIEWS, lambda text: f"a: [{text}", "nobody", typed("yaml")),
    "JSON kind": Refusal(400, REVIEWS, {"apiVersion": "v1", "kind": "TEXT"}, "nobody"),
    "protobuf kind": Refusal(400, REVIEWS, protobuf, "nobody", typed("vnd.kubernetes.protobuf")),
    "address": Refusal(422, f"{DEFAULT}/services", named(spec={"ports": [{"port": 1}], "externalIPs": ["TEXT"]})),
    "range": Refusal(422, POLICIES, named(spec={"ingress": [{"from": [{"ipBlock": {"cidr": "TEXT"}}]}]})),
    "quantity": Refusal(400, f"{DEFAULT}/pods", named(spec={"overhead": {"cpu": "TEXT"}})),
    "map key": Refusal(422, f"{DEFAULT}/configmaps", named(data={"TEXT!": ""})),
    "existing name": Refusal(409, f"{DEFAULT}/configmaps", named(data={"a": "TEXT"})),
    "patch": Refusal(422, f"{DEFAULT}/configmaps/a", [{"op": "remove", "path": "/TEXT"}], headers=typed("json-patch+json"), method="PATCH"),
}


class Sender:
    def __init__(self, server):
        self.server = server
        self.numbers = itertools.count()
        self.tokens = {}
        for user in ("nobody", "editor"):
            server.kubectl("create", "serviceaccount", user)
            self.tokens[user] = server.kubectl("create", "token", user).stdout.strip()
        server.kubectl("create", "rolebinding", "editor", "--clusterrole=edit", "--serviceaccount=default:editor")
        creation = ("create", "configmap", "a", "--as=system:serviceaccount:default:editor")
        server.wait_for("the role edit is aggregated", lambda: not server.kubectl(*creation, check=False).returncode)
        reading = ("get", "pods", "--as=system:serviceaccount:default:editor")
        server.wait_for("it has the rules of view, too", lambda: not server.kubectl(*reading, check=False).returncode)
        context = ssl.create_default_context(cafile=server.data / "pki/ca.crt")
        self.connection = http.client.HTTPSConnection(server.address, server.port, context=context)

    def send(self, refusal, count, length):
        for number in itertools.islice(self.numbers, count):
            text = f"t{number}".ljust(length, "x")
            headers = {"Content-Type": "application/json"}
            if refusal.user:
                headers["Authorization"] = f"Bearer {self.tokens[refusal.user]}"
            headers |= {name.replace("TEXT", text): value.replace("TEXT", text) for name, value in refusal.headers}
            body = refusal.body
            if body is not None:
                body = body(text) if callable(body) else json.dumps(body).replace("TEXT", text)
            self.connection.request(refusal.method or ("POST" if body else "GET"), refusal.path.replace("TEXT", text), body, headers)
            response = self.connection.getresponse()
            answer = response.read()
            assert response.status == refusal.status, (refusal, answer[:300])

    def megabytes(self):
        return int(Path(f"/proc/{self.server.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / MB


@pytest.fixture
def sender(own_server):
    own_server.start(run=["api", "controllers"])
    sender = Sender(own_server)
    with closing(sender.connection):
        for refusal in KINDS.values():  # the server imports modules and reads schemas on first use
            sender.send(refusal, 1, 10)
        yield sender


def growth(sender, kinds, count, length):
    """Return the megabytes that the server has grown by since the start, after each kind."""
    start = sender.megabytes()
    sizes = {}
    for kind in kinds:
        sender.send(KINDS[kind], count, length)
        sizes[kind] = round(sender.megabytes() - start, 1)
    print(sizes)
    return sizes


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("count", "length"), [(300, 12_000), pytest.param(10_000, 250, marks=pytest.mark.long)])
def test_many_refusals_of_each_kind_cost_less_than_20_mb(sender, count, length):
    assert max(growth(sender, KINDS, count, length).values()) < 20


@pytest.mark.timeout(600)
def test_refused_bodies_of_a_megabyte_are_freed(sender):
    kinds = [kind for kind, refusal in KINDS.items() if refusal.body]
    assert max(growth(sender, kinds, 25, 1_000_000).values()) < 20
