"""The runtime `cri` keeps the contract of runtimes with a real containerd; and what the agent needs of that beyond it."""

import asyncio
import os
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_core.config.backends import installed
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, driver, is_unified
from moorings_core.kubernetes.kubelet.cgroups import PodCgroups
from moorings_core.kubernetes.kubelet.handlers import HandlerRunner
from moorings_core.kubernetes.kubelet.pleg import PodLifecycleEventGenerator
from moorings_core.kubernetes.kubelet.pod_actions import ProbeView
from moorings_core.kubernetes.kubelet.probes import ContainerProbes
from moorings_core.ports.runtime import POD_UID, Resources, RuntimeFailure, RuntimeUnreachable
from moorings_labs.host import doctor
from moorings_labs.image.image_archive import DEMO
from moorings_testing.contracts.runtime import RuntimeContract, started

pytestmark = [pytest.mark.node, pytest.mark.skipif(os.geteuid() != 0, reason="containerd needs root")]


def test_every_installed_runtime_is_under_contract():
    assert set(installed("runtime")) == {TestCri.backend}


class TestCri(RuntimeContract):
    backend, image = "cri", DEMO

    @pytest.fixture
    def socket(self, process):
        return process.socket

    @pytest.fixture
    def logs(self, process):
        return process.logs

    @pytest.fixture
    def cgroup_parent(self, process):
        return f"/{process.name}/node/pods"

    async def test_a_runtime_reports_its_version_and_conditions(self, runtime):
        name, version = await runtime.version()
        assert name and version[0].isdigit() | version.startswith("v")
        conditions = await runtime.conditions()
        assert (conditions.ready, conditions.network_ready) == (True, False)
        assert conditions.message.startswith(
            "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:"
        )

    async def test_a_runtime_reports_its_cni_directories(self, runtime, process):
        place = process.root / "agent" / "cni"
        assert (await runtime.features()).cni == (place / "conf.d", place / "bin")

    async def test_a_runtime_without_cdi_ignores_devices_and_is_known_for_it(self, runtime, shell):
        spec = self.container(shell, "sleep", "1000", cdi_devices=("example.org/gpu=none",))
        if (await runtime.features()).cdi:
            with pytest.raises(RuntimeFailure, match="unresolvable CDI devices"):
                await started(runtime, shell, spec)
        else:
            assert (await runtime.inspect(await started(runtime, shell, spec))).state == "running"

    async def test_an_exit_seen_by_a_request_is_still_reported_as_a_change(self, runtime, shell):
        """`kubectl logs` and `exec` look at a pod at any time; its worker acts on what the regular look reports."""
        observer = PodLifecycleEventGenerator(runtime)
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        assert shell.uid in await observer.relist()
        await runtime.stop_container(made, 0)
        assert (await observer.observe(shell.uid)).runs["main"][0].exited
        assert shell.uid in await observer.relist()
        assert shell.uid not in await observer.relist()

    @pytest.mark.parametrize("score", [-997, 0, 1000])
    async def test_the_kernel_is_told_whom_to_kill_first(self, runtime, shell, score):
        """Without CAP_SYS_RESOURCE no score can be lowered: a container has that of containerd, or of its shim, which is one more."""
        lowest = int(Path("/proc/self/oom_score_adj").read_text()) if doctor.capability("CAP_SYS_RESOURCE") else -1000
        spec = self.container(shell, "sleep", "1000", resources=Resources(cpu_shares=2, cpu_period=100_000, oom_score_adj=score))
        made = await started(runtime, shell, spec)
        found = await runtime.exec(made, ["cat", "/proc/1/oom_score_adj"], 10)
        assert int(found.stdout) in (max(score, lowest), max(score, lowest + 1))

    async def test_a_container_can_be_removed_after_its_clients_disconnect(self, runtime, process, shell):
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        urls = [await runtime.attach_url(made, stdin=False, stdout=True, stderr=True, tty=False) for _ in range(200)]
        await asyncio.to_thread(process.run_inside, sys.executable, "-m", "tests.contracts.runtime.leaving", *urls)
        async with patience.timeout(20):
            await runtime.stop_container(made, 0)
            await runtime.remove_container(made)
        assert await runtime.containers(shell.uid) == []

    async def test_probes_ignore_failures_while_the_runtime_is_stopped(self, runtime, process, shell):
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        probe = {"exec": {"command": ["test", "!", "-e", "/sick"]}, "periodSeconds": 0.05, "failureThreshold": 2, "timeoutSeconds": 20}
        changed, told, handlers = asyncio.Event(), asyncio.Queue(), HandlerRunner(runtime)
        probes = ContainerProbes(
            {"livenessProbe": probe},
            lambda given: handlers.probe(given, {}, made, ""),
            changed.set,
            lambda *event: told.put_nowait(event[1]),
            ProbeView(),
        )
        await changed.wait()
        with process.stopped():
            errors = [await told.get() for _ in range(5)]
        assert all("errored and resulted in unknown state" in text for text in errors)
        assert probes.view.alive is True
        changed.clear()
        while True:
            try:
                await runtime.exec(made, ["touch", "/sick"], 10)
                break
            except RuntimeUnreachable:
                await asyncio.sleep(0.05)
        await changed.wait()
        assert probes.view.alive is False
        probes.stop()

    async def test_cpu_weights_follow_requests(self, runtime, process, shell):
        assert not (await runtime.features()).systemd_cgroups
        cgroups = PodCgroups(driver(f"/{process.name}/node", systemd=False))
        file, one = ("cpu.weight", True) if is_unified() else ("cpu.shares", False)

        def of(name: str) -> int:
            return int((ROOT / ("" if one else "cpu") / process.name / "node/kubepods" / name / file).read_text())

        for uid, requests in (("idle", {}), ("web", {"cpu": "1500m"}), ("db", {"cpu": "500m"})):
            pod = {"metadata": {"name": uid, "namespace": "n", "uid": uid}, "spec": {"containers": [{"resources": {"requests": requests}}]}}
            labels = {POD_UID: uid}
            await runtime.run_sandbox(replace(shell, uid=uid, name=uid, labels=labels, cgroup_parent=cgroups.parent(pod)))
            cgroups.weights.count(pod)
            cgroups.limit(pod)
        assert (of("besteffort"), of("burstable")) == ((1, 79) if one else (2, 2048))
        cgroups.weights.drop("web")
        cgroups.weights.apply()
        assert of("burstable") == (20 if one else 512)
        assert cgroups.leftovers() == {"idle", "web", "db"}
        for sandbox in await runtime.sandboxes():
            await runtime.stop_sandbox(sandbox.id)
            await runtime.remove_sandbox(sandbox.id)
        for uid in cgroups.leftovers():
            cgroups.remove(uid)
        assert cgroups.leftovers() == set()

    async def test_a_sandbox_can_be_removed_though_the_runtime_lost_sight_of_a_process(self, runtime, process, shell):
        """What containerd leaves when the agent is killed while a container starts: a task that it neither stops nor removes."""
        sandbox = await runtime.run_sandbox(shell)
        made = await runtime.create_container(sandbox, self.container(shell, "sleep", "1000"), shell)
        ctr = ("ctr", "--address", str(process.socket), "--namespace", "k8s.io")
        await asyncio.to_thread(process.run_inside, *ctr, "tasks", "start", "--null-io", "--detach", made)
        await runtime.stop_sandbox(sandbox)
        while True:
            try:
                await runtime.remove_sandbox(sandbox)
                break
            except RuntimeFailure:  # the agent's worker tries again, too
                await asyncio.sleep(0.05)
        assert await runtime.sandboxes(shell.uid) == []

    async def test_containers_survive_a_killed_runtime(self, runtime, process, shell):
        made = await started(runtime, shell, self.container(shell, "sleep", "1000"))
        before = await runtime.inspect(made)
        process.kill_runtime()
        while True:
            try:
                after = await runtime.inspect(made)
                break
            except RuntimeUnreachable:
                await asyncio.sleep(0.05)
        assert (after.state, after.started) == ("running", before.started)
        assert (await runtime.exec(made, ["echo", "here"], 10)).stdout == b"here\n"
