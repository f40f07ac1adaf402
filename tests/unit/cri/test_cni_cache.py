"""Only the damaged CNI results of one sandbox are deleted."""

from moorings_core.kubernetes.cri import cni_cache


def test_whole_results_and_those_of_other_sandboxes_stay(tmp_path, monkeypatch):
    monkeypatch.setattr(cni_cache, "RESULTS", tmp_path)
    for name, content in {"net-a1-eth0": "", "net-a1-eth1": '{"ki', "cni-loopback-a1-lo": "{}", "net-a12-eth0": ""}.items():
        (tmp_path / name).write_text(content)
    assert len(cni_cache.remove_damaged("a1")) == 2
    assert sorted(file.name for file in tmp_path.iterdir()) == ["cni-loopback-a1-lo", "net-a12-eth0"]
