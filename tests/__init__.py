"""Tests and measurements. Their labs have no route out of the machine and leave the user's kubeconfig alone.

Python runs this file before tests/conftest.py and before every `python -m tests.NAME`.
"""

import os

os.environ.setdefault("MOORINGS_UP_MERGE", "false")
os.environ.setdefault("UV_SYSTEM_CERTS", "true")  # as in scripts/setup.sh
os.environ["MOORINGS_LAB_EGRESS"] = "closed"
