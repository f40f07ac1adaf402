"""A program that thaws a cgroup when the agent dies or hangs: thaw_guard.py FILE TEXT SECONDS

It writes TEXT to FILE when its input ends or is silent for SECONDS, or on a signal. It runs without the package, to start quickly.
"""

import os
import select
import signal
import sys


def main(file: str, text: str, seconds: str) -> None:
    """Say that it is ready, wait, and thaw."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit())
    try:
        os.write(1, b"\n")
        while select.select([0], [], [], float(seconds))[0] and os.read(0, 4096):
            pass
    finally:
        os.write(os.open(file, os.O_WRONLY), text.encode())


if __name__ == "__main__":
    main(*sys.argv[1:])
