"""A lab with lvm, encryption and nfs, used with kubectl: a claim moves through all of them while its pod writes."""

import os
from pathlib import Path

import pytest

from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import MOORINGS
from tests.e2e.moves.writers import Writers

from .host import PASSPHRASE, mappings

pytestmark = pytest.mark.lab
CLUSTER = """
storage:
- {name: fast, backend: lvm, default: true, parameters: {volumeGroup: data, encrypted: true}}
- {name: thin, backend: lvm, parameters: {volumeGroup: data, thin: true}}
- {name: shared, backend: nfs, parameters: {server: 127.0.0.1, path: /}}
lab:
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1}
"""
SECONDS = 900
