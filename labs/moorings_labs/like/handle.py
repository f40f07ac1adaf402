"""Test client for a lab of `moorings up --like`."""

from __future__ import annotations

import http.client
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass

from moorings_core.kernel.namespaces import call_in
from moorings_labs import cloud_process, layout
from moorings_labs.cluster import Cluster, Done
from moorings_labs.networking.network import NETNS
from moorings_labs.platform_record import CLIENT


@dataclass(frozen=True, slots=True)
class PlatformLab(Cluster):
    """A lab that imitates a platform, as `moorings up --like` creates it. On an empty one, run kubectl through `client` too."""

    def client(self, *command: str, check: bool = True, timeout: float = 600) -> Done:
        """Run a command on the client host outside the cluster, in the current directory, and return its `Outcome`.

        Args:
            *command: The program and its arguments.
            check: Whether to raise an error if the command fails.
            timeout: The time limit, in seconds.

        Raises:
            CommandFailed: The command failed, and `check` is true.
            CommandTimeout: The command did not finish in time.
        """
        return self.moorings("exec", CLIENT, "--", *command, check=check, timeout=timeout)

    def cloud(self) -> cloud_process.Report:
        """Return the cloud's instances, routes, health checks and other resources.

        Raises:
            LabError: The lab's cloud is not running, or does not answer.
        """
        return cloud_process.ask(layout.find(self.name))

    def address_of(self, ingress: Mapping[str, str]) -> str:
        """Return the IP address for an entry of a Service's `status.loadBalancer.ingress`.

        Raises:
            KeyError: The cloud does not know the entry's host name yet.
        """
        return ingress.get("ip") or self.cloud()["balancers"][ingress["hostname"]]

    def fetch(self, address: str, path: str = "/", *, port: int = 80, source: str = "", timeout: float = 2) -> str:
        """Send an HTTP GET from the client host, optionally from its address `source`.

        Args:
            address: The server's address.
            path: The URL's path, with any query.
            port: The server's TCP port.
            source: The client host's address to send from. By default, its routes decide.
            timeout: The time limit for connecting and for each read, in seconds.

        Returns:
            The body for the status 200, a text such as "HTTP 404" for any other, or "" if there is no answer.
        """

        def get() -> str:
            connection = http.client.HTTPConnection(address, port, timeout=timeout, source_address=(source, 0))
            with closing(connection), suppress(OSError, http.client.HTTPException):
                connection.request("GET", path)
                answer = connection.getresponse()
                return answer.read().decode() if answer.status == 200 else f"HTTP {answer.status}"
            return ""

        return call_in(str(NETNS / layout.find(self.name).namespace(CLIENT)), get)
