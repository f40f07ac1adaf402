"""actionlint accepts the CI workflow of the example my-app."""

import pytest

from moorings_labs.cluster import run
from tests.support.installed import ROOT

pytestmark = pytest.mark.oracle


def test_the_starter_projects_workflow():
    program = ROOT / "build/upstream/actionlint"
    assert program.exists(), "run scripts/upstream.sh actionlint"
    run([str(program), str(ROOT / "labs/examples/my-app/.github/workflows/test.yaml")])
