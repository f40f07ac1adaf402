"""How the stages of simulated nodes in a server's process reach its API over HTTPS."""

import secrets
from dataclasses import replace

from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.kubernetes.api.requests.context import MASTERS, User
from moorings_core.ports.client import ClientOptions
from moorings_core.ports.cluster import ClusterConfig

SIMULATOR = User("system:simulated-nodes", (MASTERS, "system:authenticated"))
"""No role would restrict it: a stage may impersonate any user"""


class StageToken:
    """A bearer token that only this process knows, as that of upstream's loopback client. Without stages it has no user."""

    def __init__(self, config: ClusterConfig) -> None:
        self._token = secrets.token_urlsafe(32)
        self.users = {self._token: SIMULATOR} if config.lab.simulated and config.lab.simulation.stages else {}

    def client(self, server: Credentials) -> HttpClient:
        """Return its client, with the field manager of the in-process one. server: how to reach the API."""
        return HttpClient(replace(server, token=self._token), options=ClientOptions("simulated-nodes"))
