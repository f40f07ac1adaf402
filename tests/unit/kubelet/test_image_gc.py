"""Which images are garbage collected."""

import pytest

from moorings_core.kubernetes.kubelet.image_gc import bytes_to_free, plan
from moorings_core.ports.cluster import KubeletConfig
from moorings_core.ports.runtime import StoredImage

IDLE = {"new": 10, "recent": 200, "old": 5000, "oldest": 9000}
IMAGES = [StoredImage(name, (), 100, pinned=False) for name in IDLE]


@pytest.mark.parametrize(("high", "available", "freed"), [(85, 160, 0), (85, 150, 50), (85, 0, 200), (100, 0, 0)])
def test_from_the_high_threshold_on_the_disk_is_brought_to_the_low_one(high, available, freed):
    assert bytes_to_free(KubeletConfig(image_gc_high_threshold_percent=high), available, 1000) == freed


@pytest.mark.parametrize(
    ("maximum_age", "to_free", "deleted"),
    [
        (0, 0, []),
        (0, 101, [("oldest", "space"), ("old", "space")]),
        (0, 10_000, [("oldest", "space"), ("old", "space"), ("recent", "space")]),
        (6000, 0, [("oldest", "age")]),
        (6000, 100, [("oldest", "age")]),
    ],
)
def test_the_least_recently_used_go_first_and_new_ones_never(maximum_age, to_free, deleted):
    assert [(image.id, why) for image, why in plan(IMAGES, IDLE, KubeletConfig(image_maximum_gc_age=maximum_age), to_free)] == deleted
