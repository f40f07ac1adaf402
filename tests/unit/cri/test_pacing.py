"""Costly calls to the runtime take turns, by the node's share of the machine's cores."""

import asyncio

import grpc

from moorings_core.kubernetes.cri import remote_runtime
from moorings_core.ports.runtime import RuntimeContext
from moorings_testing import until


async def test_only_so_many_containers_start_at_once_and_other_calls_pass_them(tmp_path):
    arrived, release = [], asyncio.Semaphore(0)

    async def start(request, context):
        arrived.append(request)
        await release.acquire()
        return b""

    async def answer(request, context):
        return b""

    server, handler = grpc.aio.server(), grpc.unary_unary_rpc_method_handler
    methods = {"StartContainer": handler(start), "ListContainers": handler(answer), "StopPodSandbox": handler(answer)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(remote_runtime.RUNTIME, methods)])
    server.add_insecure_port(f"unix://{tmp_path}/s")
    await server.start()
    runtime = remote_runtime.create(RuntimeContext(tmp_path / "s", cores=2 / remote_runtime.CALLS_PER_CORE), {})
    starts = asyncio.gather(*(runtime.start_container(str(number)) for number in range(5)))
    try:
        await until(lambda: len(arrived) >= 2, "two starts arrive")
        await runtime.stop_sandbox("other")
        assert await runtime.containers() == []
        assert len(arrived) == 2
    finally:
        for _ in range(5):
            release.release()
        await starts
        await runtime.close()
        await server.stop(None)
    assert len(arrived) == 5
