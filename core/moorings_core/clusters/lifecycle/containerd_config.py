"""The configuration of a containerd that moorings installs.

The packages of Debian and Ubuntu set no config_path, without which `registryMirrors` has no effect. Source: containerd's docs/hosts.md.
"""

from moorings_core.kubernetes.cri.containerd_settings import DEFAULT_FILE

from . import scripts

CONFIG = b"""\
# Written by `moorings cluster create`, which does not change it again.
version = 2

[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "/etc/containerd/certs.d"
"""
SCRIPT = f"if test ! -e {DEFAULT_FILE}; then\n{scripts.write_file(DEFAULT_FILE, CONFIG, 0o644)}fi\n"
"""Runs before the package is installed, because that starts containerd"""
