"""Times of objects in protobuf, those from before 1970 too."""

import pytest

from moorings_core.base.scheme.protobuf_decoding import decode
from moorings_core.base.scheme.protobuf_encoding import encode


def lease(when):
    metadata = {"name": "l", "namespace": "d", "creationTimestamp": "2026-01-01T00:00:00Z"}
    return {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": {"renewTime": when}}


@pytest.mark.parametrize("when", ["2026-12-22T07:00:00.123456Z", "1969-12-31T23:59:59.500000Z", "0001-01-01T00:00:02.000000Z"])
def test_timestamps_round_trip(when):
    assert decode(encode(lease(when)))["spec"] == {"renewTime": when}


def test_gos_zero_time_is_null():
    assert decode(encode(lease("0001-01-01T00:00:00.000000Z"))).get("spec", {}).get("renewTime") is None
