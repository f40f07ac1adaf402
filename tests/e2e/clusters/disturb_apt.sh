#!/bin/sh
# Runs in the guest of test_libvirt.py, where `start` makes apt busy and plans a power cut. It installs the hooks below.
set -eu
NOTES=/var/lib/disturb-apt

await() {
    until "$@"; do sleep 1; done
}

once() {
    test ! -e "$NOTES/$1" || exit 0
    touch "$NOTES/$1"
}

start() {
    mkdir $NOTES
    echo "DPkg::Pre-Invoke { \"$0 hold lock-frontend\"; }; APT::Update::Pre-Invoke { \"$0 hold lock\"; };" >/etc/apt/apt.conf.d/99disturb
    echo "pre-invoke=$0 cut_power" >/etc/dpkg/dpkg.cfg.d/disturb
    systemctl start --no-block apt-daily-upgrade.service
    await test -e $NOTES/lock-frontend
    systemd-run apt update  # apt-daily.service would wait for the upgrade
    await test -e $NOTES/lock
    printf '#!/bin/sh\nexec %s logged_apt_get "$@"\n' "$0" >/usr/local/sbin/apt-get
    chmod +x /usr/local/sbin/apt-get
}

logged_apt_get() {
    status=0
    /usr/bin/apt-get "$@" 2>/run/apt-errors.$$ || status=$?
    tee --append $NOTES/errors </run/apt-errors.$$ >&2
    return $status
}

# Keeps the caller, and so its lock of this name, until an apt-get has failed to get it. Until then, only moorings runs apt-get.
hold() {
    once "$1"
    await grep -qs "Could not get lock .*/$1\." $NOTES/errors
}

# At this point all programs are in place, but containerd's unit is not enabled.
cut_power() {
    test "$DPKG_HOOK_ACTION" = configure && test -e /usr/bin/containerd || exit 0
    once power-cut
    dpkg-query --show --showformat '${db:Status-Status}' containerd >$NOTES/power-cut
    sync $NOTES/* /usr/local/sbin/apt-get /var/log/dpkg.log
    poweroff --force --force --no-sync
}

"$@"
