"""moto's S3 in a process of its own, on loopback."""

import re
import subprocess
import sys
import urllib.request
from contextlib import contextmanager

SERVER = """
import logging, sys
from moto.moto_server.werkzeug_app import create_backend_app
from werkzeug.serving import make_server
logging.disable(logging.INFO)
server = make_server("127.0.0.1", 0, create_backend_app("s3"), threaded=True)
print(server.server_port, flush=True)
import threading
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.stdin.read()
"""
KEYS = {"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "testing"}


@contextmanager
def s3_double():
    """Yield the URL of a service with the bucket `bucket`."""
    with subprocess.Popen([sys.executable, "-c", SERVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        url = f"http://127.0.0.1:{int(process.stdout.readline())}"
        urllib.request.urlopen(urllib.request.Request(f"{url}/bucket", method="PUT"), timeout=60).close()
        yield url


def stored_bytes(url, prefix):
    with urllib.request.urlopen(f"{url}/bucket?prefix={prefix}", timeout=60) as answer:
        return sum(map(int, re.findall(r"<Size>(\d+)</Size>", answer.read().decode())))
