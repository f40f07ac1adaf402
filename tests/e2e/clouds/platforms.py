"""For labs of `moorings up --like`: calls to their clouds from the client outside."""

import json
import sys

from moorings_labs.bundled.bundled_files import place

SHOP = place("examples") / "shop"
TWO_NODES = {"nodes": [{"count": 2, "cpu": 2, "memory": "1Gi"}]}
PROJECT = "https://compute.googleapis.com/compute/v1/projects/lab-project"
CALLS = """
import json, sys
from google.auth.transport.requests import AuthorizedSession
from google.oauth2.credentials import Credentials
session = AuthorizedSession(Credentials.from_authorized_user_file(f"/root/.config/gcloud/{sys.argv[1]}.json"))
print(json.dumps([session.request(method, url, json=body).json() for method, url, body in json.loads(sys.argv[2])]))
"""


def google(lab, *calls, user="owner", check=True):
    """Make calls, each (METHOD, PATH or URL[, BODY]), with Google's own library; return the last answer."""
    requests = [(method, path if "://" in path else f"{PROJECT}/{path}", body[0] if body else None) for method, path, *body in calls]
    answers = json.loads(lab.client(sys.executable, "-c", CALLS, user, json.dumps(requests)).stdout)
    assert not check or not [answer for answer in answers if "error" in answer], answers
    return answers[-1]


def balancer_address(lab, kind, name):
    """Return the address that clients use, as soon as there is one."""
    return lab.wait_for("an address", lambda: lab.address_of(lab.get(kind, name)["status"]["loadBalancer"]["ingress"][0]), timeout=90)
