"""The release's server on loopback, without nodes."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from .common import MOORINGS, SCRATCH, WAIT_SECONDS, free_port, until

LOOPBACK = "127.0.0.1"


class Server:
    """A server's cluster file and data directory."""

    def __init__(self, name: str, store: dict[str, object]) -> None:
        self.data = SCRATCH / name
        self.config = SCRATCH / f"{name}.yaml"
        self.config.write_text(json.dumps({"server": {"port": free_port(), "store": store}}))
        self.places = ("--config", self.config, "--data", self.data)
        self.kubeconfig = self.data / "pki/admin.kubeconfig"
        self.kubectl = ("kubectl", "--kubeconfig", self.kubeconfig)

    @contextmanager
    def running(self) -> Iterator[None]:
        """Run it during the block."""
        with started(*MOORINGS, "server", *self.places, "--advertise", LOOPBACK, "--bind", LOOPBACK):
            until("the server is ready", lambda: succeeds(*self.kubectl, "get", "serviceaccount", "default"))
            yield


@contextmanager
def started(*words: object) -> Iterator[None]:
    """Run a program during the block, and then let it shut down."""
    with subprocess.Popen([str(word) for word in words]) as process:
        try:
            yield
        finally:
            process.terminate()
            process.wait(WAIT_SECONDS)


def succeeds(*words: object) -> bool:
    """Whether a command exits with 0."""
    return subprocess.run([str(word) for word in words], capture_output=True, check=False).returncode == 0
