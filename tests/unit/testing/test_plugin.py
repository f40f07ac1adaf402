"""The plugin is imported in every run of pytest where moorings is installed: it costs little and needs nothing."""

import subprocess
import sys

import pytest

IMPORT = """import sys; {before}
from moorings_testing import pytest_plugin
print("moorings_core.kubernetes.api" in sys.modules, hasattr(pytest_plugin, "api"))"""


@pytest.mark.slow
@pytest.mark.parametrize(("before", "expected"), [("pass", "False True"), ("sys.modules['pytest_asyncio'] = None", "False False")])
def test_it_imports_no_server_and_works_without_pytest_asyncio(before, expected):
    ran = subprocess.run([sys.executable, "-c", IMPORT.format(before=before)], capture_output=True, text=True, timeout=60)
    assert (ran.stdout.strip(), ran.stderr) == (expected, "")


def test_a_misspelt_name_is_an_import_error():
    with pytest.raises(ImportError, match="in_memory_apis"):
        from moorings_testing import in_memory_apis  # noqa: F401
