#!/bin/sh
# Makes a stand-in for Debian 12's genericcloud image, for tests: scripts/cloud-image.sh [DIRECTORY]
# Like the original it has cloud-init, netplan, AppArmor, unattended-upgrades and empty package lists, and neither containerd nor moorings.
# Source of the package list: Debian's debian-cloud-images at 36cd5fc, config_space/12/package_config. The variables are named after its classes.
#
# What differs from the original:
# - It has no boot loader and no partitions: machines boot from the kernel and initrd beside image.qcow2.
# - apt's only source is /srv/mirror, which is unsigned. It holds what moorings installs by default, and one upgrade: openssh-server.
# - apt's timers are disabled, because they fire at random times. A test starts what they would.
# - containerd imports the pause and check images when it starts, because guests reach no registry.
# - cloud-init has its package's configuration, but looks only for NoCloud, leaves apt's sources alone and makes no RSA key.
# - For emulation, there are no manuals, translations or index of manuals, and units have more time to start.
#
# Needs root, and Debian's mmdebstrap, e2fsprogs and qemu-utils.
set -eu
cd "$(dirname "$0")/.."
target=${1:-build/cloud-image}
root=$target/root
SYSTEM_BOOT="apparmor apt-utils init iptables iputils-ping libnss-myhostname libpam-systemd linux-image-cloud-amd64 nano netbase netplan.io
    polkitd sudo systemd-resolved systemd-timesyncd unattended-upgrades vim-tiny whiptail zstd"
CLOUD="cloud-initramfs-growroot openssh-server ssh-import-id"
GENERIC="cloud-guest-utils cloud-init"
EXTRAS="apt-listchanges bash-completion bind9-host ca-certificates curl ethtool less man-db manpages pciutils psmisc reportbug screen socat
    tcpdump traceroute uuid-runtime vim xz-utils"
INSTALLED="$SYSTEM_BOOT $CLOUD $GENERIC $EXTRAS"
OUTDATED=openssh-server
MIRRORED="conntrack containerd nftables python3-libvirt python3-venv runc $OUTDATED"

# shellcheck disable=SC2016,SC2086
bootstrap() {
    rm -rf --one-file-system "$root" "$target/made"
    download="apt-get --yes --download-only --reinstall -o Dir::Cache::Archives=\"\$1/srv/mirror\" install $MIRRORED"
    mmdebstrap --quiet --variant=minbase --mode=root --include="$(echo $INSTALLED | tr ' ' ',')" \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --essential-hook='echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/bootstrap"' \
        --essential-hook='echo man-db man-db/auto-update boolean false | chroot "$1" debconf-set-selections' \
        --customize-hook='mkdir -p "$1/srv/mirror/partial"' \
        --customize-hook="APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG $download" \
        bookworm "$root"
    rm "$root/etc/dpkg/dpkg.cfg.d/bootstrap"  # guests have power cuts
    # With a tilde, the installed version sorts before the mirror's.
    sed -i "/^Package: $OUTDATED\$/,/^\$/ s/^Version: .*/&~/" "$root/var/lib/dpkg/status"
    echo "$INSTALLED $MIRRORED" >"$target/made"
}

# unattended-upgrades takes packages only from Debian's origin and label.
index_mirror() {
    chroot "$root" sh -eu <<'SCRIPT'
cd /srv/mirror
rm -f Release
apt-ftparchive packages . >Packages
checksums=$(apt-ftparchive release .)
printf 'Origin: Debian\nLabel: Debian\nCodename: bookworm\n%s\n' "$checksums" >Release
echo 'deb [trusted=yes] copy:/srv/mirror ./' >/etc/apt/sources.list
SCRIPT
}

add_container_images() {
    .venv/bin/python - "$root/var/lib/images.tar" <<'PROGRAM'
import sys
from pathlib import Path

from moorings_core.base.component_helpers.probe_pods import IMAGE
from moorings_labs.image.image_archive import busybox_archive

busybox_archive(Path(sys.argv[1]), ("registry.k8s.io/pause:3.6", f"docker.io/library/{IMAGE}"))
PROGRAM
    mkdir -p "$root/etc/systemd/system/containerd.service.d"
    cat >"$root/etc/systemd/system/containerd.service.d/images.conf" <<'UNIT'
[Service]
ExecStartPost=ctr --connect-timeout 10m -n k8s.io images import /var/lib/images.tar
UNIT
}

configure() {
    echo 'LABEL=root / ext4 defaults 0 0' >"$root/etc/fstab"
    echo '127.0.0.1 localhost' >"$root/etc/hosts"
    echo localhost >"$root/etc/hostname"
    echo LANG=C.UTF-8 >"$root/etc/default/locale"
    ln -sf ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
    systemctl --quiet --root="$root" enable systemd-networkd systemd-resolved
    rm -f "$root"/etc/ssh/ssh_host_*
    : >"$root/etc/machine-id"
}

adapt_to_tests() {
    cat >"$root/etc/cloud/cloud.cfg.d/90-tests.cfg" <<'CONFIG'
datasource_list: [NoCloud]
ssh_genkeytypes: [ed25519, ecdsa]
apt: {preserve_sources_list: true}
CONFIG
    systemctl --quiet --root="$root" disable apt-daily.timer apt-daily-upgrade.timer man-db.timer
    mkdir -p "$root/etc/systemd/system.conf.d"
    printf '[Manager]\nDefaultTimeoutStartSec=600\n' >"$root/etc/systemd/system.conf.d/tests.conf"
}

write_image() {
    rm -f "$target/disk"
    truncate -s 3G "$target/disk"
    mke2fs -q -t ext4 -L root -d "$root" "$target/disk"
    qemu-img convert -O qcow2 "$target/disk" "$target/image.new"
    rm "$target/disk"
    cp "$root"/boot/vmlinuz-* "$target/vmlinuz"
    cp "$root"/boot/initrd.img-* "$target/initrd"
    mv "$target/image.new" "$target/image.qcow2"
}

mkdir -p "$target"
[ "$(cat "$target/made" 2>/dev/null)" = "$INSTALLED $MIRRORED" ] || bootstrap
index_mirror
add_container_images
configure
adapt_to_tests
write_image
