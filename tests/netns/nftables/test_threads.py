"""libnftables from several threads, as in an agent."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.netns

CLOSING_DURING_COMMANDS = """
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from moorings_core.kernel.nftables import Commands

links = "".join(f"link add a{number} type veth peer name b{number}\\n" for number in range(50))
subprocess.run(["ip", "-batch", "-"], input=links, text=True, check=True)
rules = "iif b49 oif != 1 accept; " * 200
commands = Commands()
with ThreadPoolExecutor(1) as thread:
    for _ in range(30):
        others = [Commands() for _ in range(100)]
        running = thread.submit(commands.run, f"table inet t {{ chain c {{ {rules} }}; }}")
        for other in others:
            wait([running], timeout=0.0002)  # spreads the calls over the command's time
            other.close()
        running.result()
print(commands.run("list chain inet t c").count('iif "b49" oif != "lo" accept'))
"""


def test_closing_one_context_does_not_free_the_links_that_another_looks_up():
    """In a process of its own, because the failure is a segmentation fault."""
    command = ["unshare", "--net", sys.executable, "-X", "faulthandler", "-c", CLOSING_DURING_COMMANDS]
    result = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False)
    assert (result.returncode, result.stdout) == (0, "6000\n"), result.stderr[:2000]
