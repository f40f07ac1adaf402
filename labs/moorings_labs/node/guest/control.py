"""`systemctl` and `journalctl` of a bare machine: passes its command line to `service_manager`."""

import json
import os
import socket
import sys

if __name__ == "__main__":
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect("/run/systemd/private")
        connection.sendall(json.dumps([os.path.basename(sys.argv[0]), *sys.argv[1:]]).encode() + b"\n")
        code, text, is_error = json.load(connection.makefile())
    if text:
        (sys.stderr if is_error else sys.stdout).write(f"{text}\n")
    sys.exit(code)
