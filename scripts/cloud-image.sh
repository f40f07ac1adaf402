#!/bin/sh
# Makes a stand-in for Debian 12's genericcloud image, for tests: scripts/cloud-image.sh [DIRECTORY]
# Like the original it has cloud-init, netplan, sshd and sudo, and no moorings. Its guests have no way out, so it also has the packages that
# `moorings cluster create` would install, and /var/lib/images.tar with the pause and check images. It has no boot loader: machines boot from
# the kernel and initrd beside image.qcow2. Needs root, and Debian's mmdebstrap, e2fsprogs and qemu-utils.
set -eu
cd "$(dirname "$0")/.."
target=${1:-build/cloud-image}
root=$target/root
PACKAGES="systemd-sysv udev dbus cloud-init cloud-guest-utils netplan.io systemd-resolved openssh-server sudo python3-venv tzdata
    ca-certificates containerd runc nftables iproute2 conntrack python3-libvirt linux-image-cloud-amd64 initramfs-tools netbase e2fsprogs
    procps kmod"

mkdir -p "$target"
if [ ! -e "$target/made" ]; then
    rm -rf --one-file-system "$root"
    # shellcheck disable=SC2086
    mmdebstrap --quiet --variant=apt --mode=root --aptopt='APT::Install-Recommends "false"' --dpkgopt=force-unsafe-io \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --include="$(echo $PACKAGES | tr ' ' ',')" bookworm "$root"
    touch "$target/made"
fi

.venv/bin/python - "$root" <<'PROGRAM'
import sys
from pathlib import Path

from moorings_core.component_helpers.probe_pods import IMAGE
from moorings_core.operations.clusters.containerd_config import CONFIG
from moorings_labs.image.image_archive import busybox_archive

root = Path(sys.argv[1])
(root / "etc/containerd/config.toml").write_bytes(CONFIG)
busybox_archive(root / "var/lib/images.tar", ("registry.k8s.io/pause:3.6", f"docker.io/library/{IMAGE}"))
PROGRAM

echo 'LABEL=root / ext4 defaults 0 0' >"$root/etc/fstab"
echo '127.0.0.1 localhost' >"$root/etc/hosts"
echo localhost >"$root/etc/hostname"
echo LANG=C.UTF-8 >"$root/etc/default/locale"
ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
systemctl --quiet --root="$root" enable systemd-networkd systemd-resolved
rm -f "$root"/etc/ssh/ssh_host_*
: >"$root/etc/machine-id"

# For emulated guests: no search for a metadata service, no RSA key, no timers, and more time for units.
printf 'datasource_list: [NoCloud]\nssh_genkeytypes: [ed25519, ecdsa]\n' >"$root/etc/cloud/cloud.cfg.d/90-tests.cfg"
rm -f "$root"/etc/systemd/system/timers.target.wants/*
mkdir -p "$root/etc/systemd/system.conf.d"
printf '[Manager]\nDefaultTimeoutStartSec=600\n' >"$root/etc/systemd/system.conf.d/tests.conf"

rm -f "$target/disk"
truncate -s 3G "$target/disk"
mke2fs -q -t ext4 -L root -d "$root" "$target/disk"
qemu-img convert -O qcow2 "$target/disk" "$target/image.new"
rm "$target/disk"
cp "$root"/boot/vmlinuz-* "$target/vmlinuz"
cp "$root"/boot/initrd.img-* "$target/initrd"
mv "$target/image.new" "$target/image.qcow2"
