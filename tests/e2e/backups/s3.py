"""moto's S3 in a process of its own, on loopback. Like AWS, and unlike moto, it refuses unknown keys."""

import subprocess
import sys
from contextlib import contextmanager

SERVER = """
import logging, sys, threading
from moto.moto_server.werkzeug_app import create_backend_app
from werkzeug.serving import make_server
logging.disable(logging.ERROR)
s3 = create_backend_app("s3")
s3.test_client().put("/bucket")
MESSAGE = b"The AWS Access Key Id you provided does not exist in our records."
REFUSAL = b"<Error><Code>InvalidAccessKeyId</Code><Message>%s</Message></Error>" % MESSAGE

def checked(request, respond):
    if "Credential=testing/" in request.get("HTTP_AUTHORIZATION", ""):
        return s3(request, respond)
    respond("403 Forbidden", [("Content-Type", "application/xml")])
    return [] if request["REQUEST_METHOD"] == "HEAD" else [REFUSAL]

server = make_server("127.0.0.1", 0, checked, threaded=True, ssl_context=tuple(sys.argv[1:]) or None)
print(server.server_port, flush=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.stdin.read()
"""
KEYS = {"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "testing"}


@contextmanager
def s3_double(*certificate_and_key):
    """Yield the URL of a service with the bucket `bucket`."""
    command = [sys.executable, "-c", SERVER, *certificate_and_key]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield f"{'https' if certificate_and_key else 'http'}://127.0.0.1:{int(process.stdout.readline())}"
