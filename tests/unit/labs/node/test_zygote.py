"""What the nodes of a lab inherit from their zygote."""

import subprocess
import sys


def printed(script):
    return subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True).stdout.strip()


def test_the_imports_leave_no_thread_descriptor_or_random_state_that_nodes_would_share():
    script = """
import gc, os, random
before = os.listdir("/proc/self/fd")
from moorings_labs.node import node_zygote
node_zygote.preload()
gc.unfreeze()
generators = [each for each in gc.get_objects() if type(each) is random.Random and each is not random.random.__self__]
print(len(os.listdir("/proc/self/task")), os.listdir("/proc/self/fd") == before, generators)
"""
    assert printed(script) == "1 True []"


def test_long_arguments_are_cut_before_the_environment():
    script = """
from moorings_core.kernel.process_title import set_arguments
before = open("/proc/self/environ", "rb").read()
set_arguments(["agent", "x" * 100_000])
print(open("/proc/self/cmdline", "rb").read(8), open("/proc/self/environ", "rb").read() == before)
"""
    assert printed(script) == r"b'agent\x00xx' True"
