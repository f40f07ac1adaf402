"""What a client sends on an HTTP/2 connection: our limits, and h2. No exception may reach the event loop, and no task may stay."""

import asyncio

import h2.connection

from moorings_core.base.http.connection_limits import ConnectionLimits
from moorings_core.base.http.http2.bounded import PREFACE
from moorings_core.base.http.http2.server_connection import ServerConnection
from moorings_core.base.http.message import Response


class Transport(asyncio.Transport):
    closing = False
    reading = True

    def is_closing(self):
        return self.closing

    def close(self):
        self.closing = True

    def pause_reading(self):
        self.reading = False

    def resume_reading(self):
        self.reading = True

    def _ignore(self, *arguments, **options):
        pass

    abort = close
    write = set_protocol = set_write_buffer_limits = _ignore


def seeds():
    client = h2.connection.H2Connection()
    client.initiate_connection()
    for stream, method in ((1, "GET"), (3, "HEAD"), (5, "POST")):
        fields = [(":method", method), (":scheme", "https"), (":authority", "a"), (":path", "/api?watch=1"), ("accept", "*/*")]
        client.send_headers(stream, fields, end_stream=method != "POST", priority_weight=3)
    client.send_data(5, b"body", pad_length=3)
    client.increment_flow_control_window(100, 1)
    client.ping(b"12345678")
    client.reset_stream(3)
    client.close_connection()
    return [client.data_to_send().removeprefix(PREFACE)]


async def answer(request):
    request.user = "user"
    return Response(body=ascii((request.path, request.query)).encode())


async def serve(data):
    errors = []
    asyncio.get_running_loop().set_exception_handler(lambda loop, context: errors.append(context))
    transport = Transport()
    connection = ServerConnection(transport, answer, set(), ConnectionLimits())
    connection.start()
    for part in (PREFACE + data[: len(data) // 2], data[len(data) // 2 :]):
        connection.data_received(part)
        await asyncio.sleep(0)
        while not transport.reading and not transport.closing:
            await asyncio.sleep(0)
    connection.connection_lost(None)
    outcomes = await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()}, return_exceptions=True)
    await asyncio.sleep(0)
    assert not errors + [outcome for outcome in outcomes if isinstance(outcome, Exception)]
    assert not connection.busy


def check(data):
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        runner.run(serve(data))
