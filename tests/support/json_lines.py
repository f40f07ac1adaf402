"""Logs of one JSON value per line, read while a program writes them."""

import json


def written_records(file):
    """Return the records of all complete lines: a reader can see a part of a write."""
    return [json.loads(line) for line in file.read_bytes().split(b"\n")[:-1]]
