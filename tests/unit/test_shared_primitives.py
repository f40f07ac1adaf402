"""The product runs programs through `moorings_core.base.programs`, so that each call has to state its timeout."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
BLOCKING = r"(run|call|check_call|check_output|getoutput|getstatusoutput)\b"
DIRECT_CALL = re.compile(rf"subprocess(\.| import .*\b){BLOCKING}|create_subprocess_exec")
EXCEPTIONS = {
    "core/moorings_core/volumes/mover/copier.py": "a stream",
    "core/moorings_core/volumes/mover/freezer.py": "a stream",
    "csi/moorings_csi/external.py": "a daemon",
    "labs/moorings_labs/egress/daemon.py": "a daemon",
    "labs/moorings_labs/node/guest/service_manager.py": "runs without the package",
    "testing/moorings_testing/contracts/store_durability.py": "a stream",
}


def test_only_the_listed_files_run_programs_themselves():
    files = {str(file.relative_to(ROOT)) for file in ROOT.glob("*/moorings_*/**/*.py") if DIRECT_CALL.search(file.read_text())}
    assert files == {"core/moorings_core/base/programs.py", *EXCEPTIONS}
