"""Messages between the copiers of two nodes: each is a call's name with arguments, or is refused with the documented errors."""

import io

from moorings_core.volumes.copier.wire import LENGTHS, Channel


class Socket:
    def __init__(self, incoming=b""):
        self.incoming = incoming
        self.sent = b""

    def makefile(self, mode, size):
        return io.BytesIO(self.incoming)

    def sendall(self, data):
        self.sent += data


def packed(words, data=b""):
    connection = Socket()
    Channel(connection).send(words, data)
    return connection.sent


def seeds():
    messages = [packed(["write", "a/\udcff", 0, "00"], b"data"), packed(["done", [["a", 1, 2.5, None, {"b": True}]]])]
    return [b"".join(messages), messages[1][LENGTHS.size :]]


def check(data):
    # Also with correct lengths, which mutations rarely keep.
    for stream in (data, LENGTHS.pack(len(data), 0) + data):
        channel = Channel(Socket(stream))
        while True:
            try:
                words, payload = channel.receive()
            except (OSError, ValueError):
                break
            assert isinstance(words[0], str)
            assert packed(*Channel(Socket(packed(words, payload))).receive()) == packed(words, payload)
