"""Only the damaged CNI results of one sandbox are deleted."""

import os
import time

from moorings_core.kubernetes.cri import cni_cache


def test_whole_results_and_those_of_other_sandboxes_stay(tmp_path, monkeypatch):
    monkeypatch.setattr(cni_cache, "RESULTS", tmp_path)
    for name, content in {"net-a1-eth0": "", "net-a1-eth1": '{"ki', "cni-loopback-a1-lo": "{}", "net-a12-eth0": ""}.items():
        (tmp_path / name).write_text(content)
    assert len(cni_cache.remove_damaged("a1")) == 2
    assert sorted(file.name for file in tmp_path.iterdir()) == ["cni-loopback-a1-lo", "net-a12-eth0"]


def test_beside_another_kubelet_all_go_but_those_being_written(tmp_path, monkeypatch):
    monkeypatch.setattr(cni_cache, "RESULTS", tmp_path)
    for name, content in {"net-old-eth0": "", "net-whole-eth0": "{}"}.items():
        (tmp_path / name).write_text(content)
        os.utime(tmp_path / name, (0, 0))
    (tmp_path / "net-new-eth0").touch()
    os.utime(tmp_path / "net-new-eth0", (time.time() + 1,) * 2)
    assert cni_cache.remove_all_damaged() == [tmp_path / "net-old-eth0"]
