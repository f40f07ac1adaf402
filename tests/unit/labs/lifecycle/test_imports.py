"""Every `up` and `down` waits for these imports."""

import subprocess
import sys

IMPORTS = """
import sys
from importlib import metadata
metadata.EntryPoint.load = lambda entry: sys.exit(f"an import loads {entry}")
import moorings_labs.host.doctor, moorings_labs.lifecycle.lab_lifecycle
print(*sys.modules)
"""


def test_the_lifecycle_imports_neither_backends_nor_the_monitoring_library():
    done = subprocess.run([sys.executable, "-c", IMPORTS], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "prometheus_client" not in done.stdout.split()
