#!/bin/sh
# Makes a Debian 12 for tests/vm/ceph, with the packages that a host with cephDisks gets: scripts/ceph-host-image.sh [DIRECTORY]
# dpkg installs them here, with their scripts, because that would take longer under emulation than the whole test.
# It has no boot loader: a machine boots from the kernel and initrd beside root.img, and root logs in with the key there.
#
# Needs root, and Debian's mmdebstrap and e2fsprogs.
set -eu
cd "$(dirname "$0")/.."
target=${1:-build/ceph-host-image}
root=$target/root
SYSTEM="init udev dbus iproute2 linux-image-cloud-amd64 openssh-server zstd"
FOR_USED_DISKS="e2fsprogs fdisk lvm2 mdadm"
CEPH=$(.venv/bin/python -c 'from moorings_core.clusters.lifecycle.packages import CEPH; print(*(n for need in CEPH for n in need.packages))')
INSTALLED="$SYSTEM $FOR_USED_DISKS $CEPH"

# shellcheck disable=SC2016,SC2086
bootstrap() {
    rm -rf --one-file-system "$root" "$target/made"
    mmdebstrap --quiet --variant=minbase --mode=root --include="$(echo $INSTALLED | tr ' ' ',')" \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --essential-hook='echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/bootstrap"' \
        bookworm "$root"
    rm "$root/etc/dpkg/dpkg.cfg.d/bootstrap"
}

configure() {
    echo 'LABEL=root / ext4 defaults 0 0' >"$root/etc/fstab"
    echo '127.0.0.1 localhost one' >"$root/etc/hosts"
    echo one >"$root/etc/hostname"
    : >"$root/etc/resolv.conf"
    printf '[Match]\nName=e*\n[Network]\nDHCP=ipv4\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n' >"$root/etc/systemd/network/all.network"
    systemctl --quiet --root="$root" enable systemd-networkd
    systemctl --quiet --root="$root" mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer
    rm -f "$target/key"
    ssh-keygen -q -t ed25519 -N '' -f "$target/key"
    install -D -m 600 "$target/key.pub" "$root/root/.ssh/authorized_keys"
    echo "* $(cat "$root/etc/ssh/ssh_host_ed25519_key.pub")" >"$target/known_hosts"
}

write_image() {
    rm -f "$target/root.new"
    mke2fs -q -t ext4 -L root -d "$root" "$target/root.new" 8G
    cp "$root"/boot/vmlinuz-* "$target/vmlinuz"
    cp "$root"/boot/initrd.img-* "$target/initrd"
    mv "$target/root.new" "$target/root.img"
}

mkdir -p "$target"
[ "$(cat "$target/made" 2>/dev/null)" != "$(cat scripts/ceph-host-image.sh; echo "$INSTALLED")" ] || exit 0
bootstrap
configure
write_image
rm -rf --one-file-system "$root"
{ cat scripts/ceph-host-image.sh; echo "$INSTALLED"; } >"$target/made"
