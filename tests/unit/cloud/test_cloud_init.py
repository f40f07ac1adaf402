"""What provisioners tell cloud-init, and the host keys that come back."""

from __future__ import annotations

import subprocess

import yaml

from moorings_cloud.cloud_init import BEGIN, END, cloud_config, host_keys, user_data


def test_a_key_with_any_comment_stays_text():
    key = 'ssh-ed25519 AAAAC3Nz Zoë "🔑": #1 {a}\\'
    assert yaml.safe_load(user_data(cloud_config("no", "moorings", key, "/dev/console")))["users"][0]["ssh_authorized_keys"] == [key]


def test_what_the_script_writes_is_read_back(tmp_path):
    (tmp_path / "ssh_host_ed25519_key.pub").write_text("ssh-ed25519 AAAAC3Nz root@a\n")
    (tmp_path / "ssh_host_ed25519_key").write_text("secret")
    (script,) = cloud_config("a", "moorings", "", str(tmp_path / "device"))["write_files"]
    subprocess.run(["sh", "-c", script["content"].replace("/etc/ssh", str(tmp_path)).replace("\nsync", "")], check=True)
    assert host_keys((tmp_path / "device").read_text()) == ["ssh-ed25519 AAAAC3Nz"]
    assert "secret" not in (tmp_path / "device").read_text()


def test_only_the_last_whole_block_counts():
    old, new = (f"{BEGIN}\r\n[ 9.1] cloud-init: ssh-rsa AAAA{name}= root@a\r\n[ 9.2] eth0: up\r\n{END}\r\n" for name in ("old", "new"))
    assert host_keys(f"ssh-rsa AAAAuser\n{old}{new}{BEGIN}\nssh-rsa AAAAhal") == ["ssh-rsa AAAAnew="]
    assert host_keys(f"ssh-rsa AAAAuser\n{END}") == []
