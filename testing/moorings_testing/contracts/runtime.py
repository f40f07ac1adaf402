"""The contract of container runtimes: moorings_core.ports.runtime.Runtime, with real containers."""

from __future__ import annotations

import asyncio
import itertools
import os
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar

import pytest
import pytest_asyncio

from moorings_core.ports.runtime import (
    POD_UID,
    ContainerDetail,
    ContainerSpec,
    MountSpec,
    Namespaces,
    Runtime,
    RuntimeFailure,
    SandboxSpec,
    Security,
)
from moorings_testing.waiting import until

from .backends import connect_runtime
from .contract import Contract, needs_root

numbers = itertools.count()


@pytest.mark.asyncio
class RuntimeContract(Contract):
    """What every container runtime must do. It has to be there, without other sandboxes: those are removed after each test."""

    port: ClassVar[str] = "runtime"
    image: ClassVar[str] = ""
    """An image with `sh` that the runtime has"""

    @pytest.fixture
    def socket(self) -> Path:
        """Return where the runtime listens. A subclass overrides it."""
        raise NotImplementedError("the contract of runtimes needs a fixture `socket`: where the runtime under test listens")

    @pytest.fixture
    def logs(self, tmp_path: Path) -> Path:
        """Return a directory that the runtime sees by the same name: for logs and mounts."""
        return tmp_path

    @pytest.fixture
    def cgroup_parent(self) -> str:
        """Return the cgroup in which pods get theirs; "" leaves it to the runtime."""
        return ""

    @pytest_asyncio.fixture
    async def runtime(self, socket: Path, parameters: dict[str, Any]) -> AsyncIterator[Runtime]:
        """Return the runtime."""
        needs_root("it runs containers")
        runtime = connect_runtime(self.backend, socket, parameters)
        yield runtime
        for sandbox in await runtime.sandboxes():
            await runtime.stop_sandbox(sandbox.id)
            await runtime.remove_sandbox(sandbox.id)
        await runtime.close()

    @pytest.fixture
    def shell(self, logs: Path, cgroup_parent: str) -> SandboxSpec:
        """Return a sandbox on the node's network: a pod's network is another port's business."""
        uid = f"uid-{next(numbers)}"
        (logs / uid).mkdir()
        return SandboxSpec(
            name="pod", namespace="default", uid=uid, attempt=0, hostname="", log_directory=str(logs / uid),
            dns=(("192.0.2.53",), ("example.org",), ("ndots:1",)), labels={POD_UID: uid}, annotations={"note": "kept"},
            cgroup_parent=cgroup_parent, namespaces=Namespaces(network="node"),
        )  # fmt: skip

    def container(self, shell: SandboxSpec, *command: str, **more: Any) -> ContainerSpec:
        """Return a container of the sandbox."""
        spec = ContainerSpec(
            name="main", attempt=0, image=self.image, command=command, args=(), working_dir="", environment=(), mounts=(),
            labels=shell.labels, annotations={"hash": "1"}, log_path="main.log", namespaces=shell.namespaces,
        )  # fmt: skip
        return replace(spec, **more)

    async def test_a_sandbox_has_an_image_of_its_own(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """sandbox_image returns the image of the sandbox's own process, which the runtime has."""
        image = await runtime.sandbox_image(await runtime.run_sandbox(shell))
        assert image and await runtime.image(image)

    async def test_a_sandbox_names_a_process_in_its_namespaces(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """sandbox_pid returns a process of the sandbox, by its id on the node."""
        shell = replace(shell, namespaces=Namespaces(network="node", pid="node"))
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        pid = await runtime.sandbox_pid((await runtime.sandboxes(shell.uid))[0].id)
        own, named = [await runtime.exec(made, ["readlink", f"/proc/{each}/ns/ipc"], 10) for each in ("self", pid)]
        assert own.stdout and named.stdout == own.stdout

    async def test_stopping_and_removing_a_sandbox_is_idempotent(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """A sandbox is listed with its pod's names until it is removed; to stop or remove what is gone is no error."""
        made = await runtime.run_sandbox(shell)
        (seen,) = await runtime.sandboxes(shell.uid)
        assert (seen.id, seen.name, seen.namespace, seen.uid, seen.attempt, seen.ready) == (made, "pod", "default", shell.uid, 0, True)
        assert seen.labels == shell.labels
        for _ in range(2):
            await runtime.stop_sandbox(made)
        (seen,) = await runtime.sandboxes(shell.uid)
        assert not seen.ready
        for _ in range(2):
            await runtime.remove_sandbox(made)
        assert await runtime.sandboxes(shell.uid) == []
        await runtime.stop_sandbox(made)

    async def test_a_sandbox_uses_the_requested_runtime_handler(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """A sandbox whose handler the runtime does not have is refused, with the handler's name."""
        with pytest.raises(RuntimeFailure, match="other"):
            await runtime.run_sandbox(replace(shell, handler="other"))
        assert await runtime.run_sandbox(shell)

    async def test_a_container_goes_from_created_to_running_to_exited(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """A container is created, running, exited: inspect has its exit code and times, its log what it printed on each stream."""
        sandbox = await runtime.run_sandbox(shell)
        spec = self.container(shell, "sh", "-c", "echo out; echo err >&2; read -r wait < /gate/pipe; exit 3")
        made = await runtime.create_container(sandbox, replace(spec, mounts=(gate(shell),)), shell)
        (seen,) = await runtime.containers(shell.uid)
        assert (seen.id, seen.sandbox, seen.name, seen.state, seen.labels) == (made, sandbox, "main", "created", shell.labels)
        await runtime.start_container(made)
        (seen,) = await runtime.containers(shell.uid)
        assert seen.state == "running"
        await open_gate(shell)
        detail = await ended(runtime, made)
        assert (detail.exit_code, detail.annotations["hash"]) == (3, "1")
        assert 0 < detail.started <= detail.finished
        lines = [line.split(" ", 3) for line in Path(detail.log_path).read_text().splitlines()]
        assert {(stream, text) for _, stream, _, text in lines} == {("stdout", "out"), ("stderr", "err")}
        for _ in range(2):
            await runtime.remove_container(made)
        assert await runtime.containers(shell.uid) == []

    async def test_a_log_that_was_renamed_is_gone_on_with_in_a_new_file(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """reopen_log goes on with a new file where the log was, and the renamed one keeps what it has."""
        made = await started(
            runtime, shell, self.container(shell, "sh", "-c", "echo one; read -r wait < /gate/pipe; echo two", mounts=(gate(shell),))
        )
        await says(runtime, made, "one")
        log = Path((await runtime.inspect(made)).log_path)
        log.rename(f"{log}.old")
        await runtime.reopen_log(made)
        assert log.read_text() == ""
        await open_gate(shell)
        await ended(runtime, made)
        assert (log.read_text().split()[-1], Path(f"{log}.old").read_text().split()[-1]) == ("two", "one")

    async def test_a_process_gets_the_settings_of_its_container(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """A process has the directory, environment, user, group, mounts and name resolution of its container."""
        source = os.path.join(shell.log_directory, "data")
        os.mkdir(source)
        made = await started(runtime, shell, self.container(
            shell, "sleep", "1000", working_dir="/tmp", environment=(("WORD", "a b"),),
            mounts=(MountSpec(source, "/ro", read_only=True), MountSpec(source, "/rw")),
            security=Security(user=1000, group=2000, no_new_privileges=True, drop_capabilities=("ALL",)),
        ))  # fmt: skip
        os.chmod(source, 0o777)
        result = await runtime.exec(made, ["sh", "-c", 'pwd; echo "$WORD"; id -u; id -g; touch /rw/file; touch /ro/file'], 10)
        assert result.stdout.decode().splitlines() == ["/tmp", "a b", "1000", "2000"]
        assert result.code == 1 and b"Read-only" in result.stderr
        assert os.listdir(source) == ["file"]
        assert b"192.0.2.53" in (await runtime.exec(made, ["cat", "/etc/resolv.conf"], 10)).stdout

    async def test_a_slow_exec_is_a_timeout_and_a_failing_one_is_not(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """exec returns the code of a command that fails, and raises TimeoutError for one that takes too long."""
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        assert (await runtime.exec(made, ["sh", "-c", "exit 7"], 10)).code == 7
        with pytest.raises(TimeoutError):
            await runtime.exec(made, ["sleep", "100"], 1)

    async def test_stopping_sends_the_stop_signal_and_then_sigkill(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """stop_container sends the stop signal, and SIGKILL after the grace period; again it is no error."""
        listens = self.container(shell, "sh", "-c", "trap 'exit 5' TERM; echo listening; while :; do sleep 0.05; done")
        made = await started(runtime, shell, listens)
        await says(runtime, made, "listening")
        await runtime.stop_container(made, 10)
        assert (await ended(runtime, made)).exit_code == 5
        sandbox = (await runtime.sandboxes(shell.uid))[0].id
        deaf = self.container(shell, "sh", "-c", "trap '' TERM; while :; do sleep 1; done", name="deaf", log_path="deaf.log")
        made = await runtime.create_container(sandbox, deaf, shell)
        await runtime.start_container(made)
        await runtime.stop_container(made, 1)
        assert (await ended(runtime, made)).exit_code == 137
        await runtime.stop_container(made, 1)

    async def test_containers_of_a_stopped_sandbox_end_and_go_with_it(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """With a sandbox its containers are stopped, and removed."""
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        sandbox = (await runtime.sandboxes(shell.uid))[0].id
        await runtime.stop_sandbox(sandbox)
        assert (await ended(runtime, made)).exit_code == 137
        await runtime.remove_sandbox(sandbox)
        assert await runtime.containers(shell.uid) == []

    async def test_images_in_use_can_be_told_from_the_others(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """A container names its image as `images` lists it, and that of sandboxes is pinned: garbage collection deletes all others."""
        await started(runtime, shell, self.container(shell, "sleep", "1000"))
        (container,), (sandbox,) = await runtime.containers(shell.uid), await runtime.sandboxes(shell.uid)
        own, pause = await runtime.image(self.image), await runtime.image(await runtime.sandbox_image(sandbox.id))
        listed = {image.id: image for image in await runtime.images()}
        assert own is not None and container.image in (own.id, *listed[own.id].names)
        assert pause is not None and listed[pause.id].pinned

    async def test_image_pull_errors_are_the_runtimes_own(self, runtime: Runtime) -> None:
        """image returns None for what is not there; a pull that fails raises RuntimeFailure with the registry's name."""
        assert await runtime.image("moorings.dev/none:1") is None
        found = await runtime.image(self.image)
        assert found is not None and found.id
        with pytest.raises(RuntimeFailure, match=r"127\.0\.0\.1:1"):
            await runtime.pull("127.0.0.1:1/none:1")

    async def test_missing_objects_raise_not_found(self, runtime: Runtime) -> None:
        """What is done to a container that does not exist raises RuntimeFailure with the code NOT_FOUND."""
        with pytest.raises(RuntimeFailure) as failure:
            await runtime.start_container("0" * 64)
        assert failure.value.code == "NOT_FOUND"

    async def test_exec_attach_and_port_forward_return_urls(self, runtime: Runtime, shell: SandboxSpec) -> None:
        """Streams are offered as URLs."""
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        sandbox = (await runtime.sandboxes(shell.uid))[0].id
        for url in (
            await runtime.exec_url(made, ["true"], stdin=False, stdout=True, stderr=True, tty=False),
            await runtime.attach_url(made, stdin=False, stdout=True, stderr=True, tty=False),
            await runtime.port_forward_url(sandbox, [80]),
        ):
            assert url.startswith("http")


def gate(shell: SandboxSpec) -> MountSpec:
    """Return a directory with a pipe on which a container waits until the test opens it."""
    place = os.path.join(shell.log_directory, "gate")
    os.mkdir(place)
    os.mkfifo(f"{place}/pipe")
    return MountSpec(place, "/gate")


async def open_gate(shell: SandboxSpec) -> None:
    """Let the container that waits go on."""
    await asyncio.to_thread(lambda: open(f"{shell.log_directory}/gate/pipe", "w").close())


async def started(runtime: Runtime, shell: SandboxSpec, spec: ContainerSpec) -> str:
    """Start a container in a new sandbox and return its id."""
    sandbox = await runtime.run_sandbox(shell)
    made = await runtime.create_container(sandbox, spec, shell)
    await runtime.start_container(made)
    return made


async def ended(runtime: Runtime, made: str) -> ContainerDetail:
    """Return the detail of a container once it has ended."""

    async def exited() -> bool:
        return (await runtime.inspect(made)).state == "exited"

    await until(exited, "the container has ended")
    return await runtime.inspect(made)


async def says(runtime: Runtime, made: str, word: str) -> None:
    """Wait until a container has said a word."""
    path = Path((await runtime.inspect(made)).log_path)
    await until(lambda: path.exists() and word in path.read_text(), f"the container says {word!r}")
