"""The client of the runtime API beside a replaced process, which would take commands for slots that it numbers differently."""

import asyncio
import os

from moorings_gateway.haproxy.runtime_api import RuntimeApi


async def test_a_connection_goes_to_the_new_process_while_the_old_one_still_accepts():
    pids, address = iter((71, None, 7)), f"\0moorings-test-{os.getpid()}"

    async def serve(reader, writer):
        pid = next(pids)
        while pid and await reader.readline():
            writer.write(f"Name: HAProxy\nPid: {pid}\n\n> ".encode())
        writer.close()

    async with await asyncio.start_unix_server(serve, address):
        api = await RuntimeApi.connect(address, 7)
        assert await api.call(["show info"]) == ["Name: HAProxy\nPid: 7"]
        api.close()
        await api._writer.wait_closed()
