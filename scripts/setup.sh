#!/bin/sh
# Sets a Debian 12 machine up: scripts/setup.sh [tests | libvirt | python]
# Brings what is missing and nothing else: Debian packages, uv, .venv from uv.lock; with "tests" also upstream's suites (by Go), with
# "libvirt" also that and its Python binding, with "python" no Debian packages, so that it needs no root.
set -eu
cd "$(dirname "$0")/.."

PACKAGES="containerd runc crun nftables iproute2 conntrack busybox-static e2fsprogs xfsprogs btrfs-progs libnftables1 util-linux mount procps python3 python3-venv"
TEST_PACKAGES="bind9-dnsutils iputils-ping ca-certificates git strace libfaketime iptables openssl qemu-system-x86 dnsperf iperf3 wrk curl wget netcat-openbsd clang fio stress"
LIBVIRT_PACKAGES="libvirt-daemon-system libvirt-clients libvirt-dev gcc pkg-config python3-dev qemu-system-x86 qemu-utils mmdebstrap"
CSI_SANITY=github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@v5.6.0
CNITOOL=github.com/containernetworking/cni/cnitool@v1.3.1
CNI_PLUGINS=github.com/containernetworking/plugins
CNI_PLUGINS_VERSION=v1.9.1
GO_TOOLCHAIN=v0.0.1-go1.26.8.linux-amd64
GO_TOOLCHAIN_SUM=h1:ZOmGe1OnfREDMIdb1Qi4G9JSuDPBLGExZMQ4nis1RXM=  # as `go mod download -json golang.org/toolchain@VERSION` prints it
MODULES="$CNI_PLUGINS@$CNI_PLUGINS_VERSION k8s.io/kubernetes@v1.37.2 k8s.io/api@v0.37.2 k8s.io/apimachinery@v0.37.2 k8s.io/apiextensions-apiserver@v0.37.2 k8s.io/kube-aggregator@v0.37.2 github.com/coredns/coredns@v1.15.0 sigs.k8s.io/gateway-api@v1.6.3"

installed() { dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null | grep -qx installed; }

debian_packages() {
    missing=""
    for package in "$@"; do installed "$package" || missing="$missing $package"; done
    [ -n "$missing" ] || return 0
    [ "$(id -u)" = 0 ] || { echo "setup: not root, and these Debian packages are missing:$missing" >&2; exit 1; }
    echo "setup: installing$missing"
    export DEBIAN_FRONTEND=noninteractive
    apt-get update -qq
    # shellcheck disable=SC2086
    apt-get install -y -qq --no-install-recommends $missing >/dev/null
}

# Debian's etcd without its service: installed as a package it would listen on the machine.
debian_etcd() {
    [ -x build/bin/etcd ] && return 0
    echo "setup: bringing Debian's etcd into build/bin"
    mkdir -p build/bin build/etcd
    [ "$(id -u)" != 0 ] || apt-get update -qq
    (cd build/etcd && apt-get download -qq etcd-server 2>/dev/null && dpkg -x etcd-server_*.deb . && mv usr/bin/etcd ../bin/)
    rm -rf build/etcd
    [ -x build/bin/etcd ] || { echo "setup: Debian's package etcd-server could not be downloaded" >&2; exit 1; }
}

# The kernel of the machine in which tests run that need another one (tests/vm): unpacked, not installed.
debian_kernel() {
    [ -e build/vm/kernel/boot ] && return 0
    package=$(apt-cache depends linux-image-cloud-amd64 2>/dev/null | awk '$1 == "Depends:" && $2 ~ /^linux-image-/ {print $2; exit}')
    [ -n "$package" ] || { echo "setup: no Debian package linux-image-cloud-amd64: tests that need its kernel are skipped" >&2; return 0; }
    echo "setup: bringing Debian's cloud kernel into build/vm"
    rm -rf build/vm && mkdir -p build/vm/new
    (cd build/vm && apt-get download -qq "$package" 2>/dev/null && dpkg -x "$package"_*.deb new && rm -f "$package"_*.deb)
    busybox depmod -b build/vm/new "${package#linux-image-}"
    mv build/vm/new build/vm/kernel
}

# bird2 without its service likewise: routers in tests are birds in namespaces of their own.
debian_bird() {
    [ -x build/bin/bird ] && return 0
    debian_packages libssh-gcrypt-4 libreadline8
    echo "setup: bringing Debian's bird2 into build/bin"
    mkdir -p build/bin build/bird
    (cd build/bird && apt-get download -qq bird2 2>/dev/null && dpkg -x bird2_*.deb . && mv usr/sbin/bird usr/sbin/birdc ../bin/)
    rm -rf build/bird
    [ -x build/bin/bird ] || { echo "setup: Debian's package bird2 could not be downloaded" >&2; exit 1; }
}

# BIND without its service likewise, with the libraries of its own version: the upstream server of tests.
debian_bind() {
    [ -x build/bind/usr/sbin/named ] && return 0
    echo "setup: bringing Debian's bind9 into build/bind"
    rm -rf build/bind.new && mkdir -p build/bind.new
    (cd build/bind.new && apt-get download -qq bind9 bind9-libs 2>/dev/null &&
        for package in *.deb; do dpkg -x "$package" .; done && rm -f ./*.deb)
    [ -x build/bind.new/usr/sbin/named ] || { echo "setup: Debian's package bind9 could not be downloaded" >&2; exit 1; }
    rm -rf build/bind && mv build/bind.new build/bind
}

# systemd-resolved without its service likewise: what it writes into resolv.conf is what nodes have.
debian_resolved() {
    [ -x build/bin/systemd-resolved ] && return 0
    echo "setup: bringing Debian's systemd-resolved into build/bin"
    mkdir -p build/bin build/resolved
    (cd build/resolved && apt-get download -qq systemd-resolved 2>/dev/null && dpkg -x systemd-resolved_*.deb . && mv lib/systemd/systemd-resolved ../bin/)
    rm -rf build/resolved
    [ -x build/bin/systemd-resolved ] || { echo "setup: Debian's package systemd-resolved could not be downloaded" >&2; exit 1; }
}

# podman with what it needs likewise: a runtime of another family that knows CNI.
debian_podman() {
    [ -x build/podman/usr/bin/podman ] && return 0
    echo "setup: bringing Debian's podman into build/podman"
    rm -rf build/podman.new && mkdir -p build/podman.new
    (cd build/podman.new && apt-get download -qq podman conmon libgpgme11 libassuan0 libdevmapper1.02.1 libsubid4 2>/dev/null &&
        for package in *.deb; do dpkg -x "$package" .; done && rm -f ./*.deb)
    [ -x build/podman.new/usr/bin/podman ] || { echo "setup: Debian's package podman could not be downloaded" >&2; exit 1; }
    rm -rf build/podman && mv build/podman.new build/podman
}

# docker without its service likewise: tests start a daemon of their own.
debian_docker() {
    [ -x build/docker/usr/sbin/dockerd ] && return 0
    echo "setup: bringing Debian's docker.io into build/docker"
    rm -rf build/docker.new && mkdir -p build/docker.new
    (cd build/docker.new && apt-get download -qq docker.io libltdl7 2>/dev/null &&
        for package in *.deb; do dpkg -x "$package" .; done && rm -f ./*.deb)
    [ -x build/docker.new/usr/sbin/dockerd ] || { echo "setup: Debian's package docker.io could not be downloaded" >&2; exit 1; }
    rm -rf build/docker && mv build/docker.new build/docker
}

# HAProxy likewise: the gateway runs it on each node.
debian_haproxy() {
    debian_packages liblua5.3-0 libopentracing-c-wrapper0 libpcre2-8-0
    [ -x build/bin/haproxy ] && return 0
    echo "setup: bringing Debian's haproxy into build/bin"
    mkdir -p build/bin build/haproxy
    (cd build/haproxy && apt-get download -qq haproxy 2>/dev/null && dpkg -x haproxy_*.deb . && mv usr/sbin/haproxy ../bin/)
    rm -rf build/haproxy
    [ -x build/bin/haproxy ] || { echo "setup: Debian's package haproxy could not be downloaded" >&2; exit 1; }
}

# nginx likewise: a benchmark measures the gateway beside it.
debian_nginx() {
    debian_packages libpcre2-8-0
    [ -x build/bin/nginx ] && return 0
    echo "setup: bringing Debian's nginx into build/bin"
    mkdir -p build/bin build/nginx
    (cd build/nginx && apt-get download -qq nginx 2>/dev/null && dpkg -x nginx_*.deb . && mv usr/sbin/nginx ../bin/)
    rm -rf build/nginx
    [ -x build/bin/nginx ] || { echo "setup: Debian's package nginx could not be downloaded" >&2; exit 1; }
}

# A registry of container images likewise: the one that Debian packages.
debian_registry() {
    [ -x build/bin/docker-registry ] && return 0
    echo "setup: bringing Debian's docker-registry into build/bin"
    mkdir -p build/bin build/registry
    (cd build/registry && apt-get download -qq docker-registry 2>/dev/null && dpkg -x docker-registry_*.deb . && mv usr/bin/docker-registry ../bin/)
    rm -rf build/registry
    [ -x build/bin/docker-registry ] || { echo "setup: Debian's package docker-registry could not be downloaded" >&2; exit 1; }
}

# An ACME server likewise, with the DNS server that comes with it: they run in a lab.
debian_pebble() {
    [ -x build/bin/pebble ] && return 0
    echo "setup: bringing Debian's pebble into build/bin"
    mkdir -p build/bin build/pebble
    (cd build/pebble && apt-get download -qq pebble 2>/dev/null && dpkg -x pebble_*.deb . && mv usr/bin/pebble-challtestsrv usr/bin/pebble ../bin/)
    rm -rf build/pebble
    [ -x build/bin/pebble ] || { echo "setup: Debian's package pebble could not be downloaded" >&2; exit 1; }
}

# PostgreSQL without its service likewise: what runs in the image that an operator's chart asks for.
debian_postgresql() {
    [ -d build/postgresql/usr/lib/postgresql ] && return 0
    echo "setup: bringing Debian's postgresql-15 into build/postgresql"
    rm -rf build/postgresql.new && mkdir -p build/postgresql.new
    (cd build/postgresql.new && apt-get download -qq postgresql-15 postgresql-client-15 libpq5 2>/dev/null &&
        for package in *.deb; do dpkg -x "$package" .; done && rm -f ./*.deb)
    [ -d build/postgresql.new/usr/lib/postgresql ] || { echo "setup: Debian's package postgresql-15 could not be downloaded" >&2; exit 1; }
    rm -rf build/postgresql && mv build/postgresql.new build/postgresql
}

# An NFS server and client without their services likewise: they run in the machine with Debian's kernel.
debian_nfs() {
    [ -x build/nfs/usr/sbin/rpc.nfsd ] && return 0
    echo "setup: bringing Debian's nfs-kernel-server into build/nfs"
    rm -rf build/nfs.new && mkdir -p build/nfs.new
    (cd build/nfs.new && apt-get download -qq nfs-common nfs-kernel-server libtirpc3 libevent-core-2.1-7 libnfsidmap1 libwrap0 2>/dev/null &&
        for package in *.deb; do dpkg -x "$package" .; done && rm -f ./*.deb)
    [ -x build/nfs.new/usr/sbin/rpc.nfsd ] || { echo "setup: Debian's package nfs-kernel-server could not be downloaded" >&2; exit 1; }
    rm -rf build/nfs && mv build/nfs.new build/nfs
}

python_environment() {
    uv=$(command -v uv || true)
    if [ -z "$uv" ] || ! "$uv" --version >/dev/null 2>&1; then
        [ -x build/uv/bin/uv ] || { python3 -m venv build/uv && build/uv/bin/pip install -q --disable-pip-version-check --require-hashes -r scripts/uv-requirements.txt; }
        uv=build/uv/bin/uv
    fi
    # Debian's Python is compiled with profiles: others that may stand first in PATH take half as long again for the same work.
    # libvirt's binding is compiled against the machine's libvirt, where all that this needs is there.
    extras=""
    ! { command -v gcc && pkg-config --exists libvirt python3; } >/dev/null 2>&1 || extras="--extra libvirt"
    # shellcheck disable=SC2086
    "$uv" sync -q --frozen $extras --python "${UV_PYTHON:-/usr/bin/python3}"
}

find_go() {
    command -v go >/dev/null 2>&1 && return 0
    if [ ! -x build/go/bin/go ]; then
        echo "setup: bringing Go's tool chain for upstream's test suites"
        .venv/bin/python scripts/go_toolchain.py "$GO_TOOLCHAIN" "$GO_TOOLCHAIN_SUM" build/go || {
            [ $? != 3 ] || exit 1  # without a proxy some tests are skipped; one that serves other files is an error
            return 1
        }
    fi
    PATH="$PWD/build/go/bin:$PATH"
    export PATH GOTOOLCHAIN=local
}

upstream_suites() {
    if ! find_go; then
        echo "setup: no Go and no Go module proxy: csi-sanity, cnitool and the comparison with upstream's files are skipped" >&2
        return 0
    fi
    for tool in "$CSI_SANITY" "$CNITOOL"; do
        name=$(basename "${tool%@*}")
        [ -x "build/bin/$name" ] || GOBIN="$PWD/build/bin" GOFLAGS=-mod=mod go install "$tool"
    done
    for plugin in main/bridge main/ptp ipam/host-local ipam/static meta/portmap meta/bandwidth meta/tuning meta/firewall; do
        [ -x "build/bin/cni/$(basename "$plugin")" ] ||
            GOBIN="$PWD/build/bin/cni" GOFLAGS=-mod=mod go install "$CNI_PLUGINS/plugins/$plugin@$CNI_PLUGINS_VERSION"
    done
    cache=$(go env GOMODCACHE)
    if [ ! -d build/cni-plugins ]; then  # the integration suite is run in a copy that can be written to
        (cd / && go mod download "$CNI_PLUGINS@$CNI_PLUGINS_VERSION")
        cp -r "$cache/$CNI_PLUGINS@$CNI_PLUGINS_VERSION" build/cni-plugins.new
        chmod -R u+w build/cni-plugins.new
        (cd build/cni-plugins.new && GOFLAGS=-mod=mod go test -run none ./integration >/dev/null)
        mv build/cni-plugins.new build/cni-plugins
    fi
    for module in $MODULES; do
        [ -d "$cache/$module" ] || (cd / && go mod download "$module")
    done
}

[ "${1:-}" = python ] || debian_packages $PACKAGES
if [ "${1:-}" = tests ]; then debian_packages $TEST_PACKAGES; debian_etcd; debian_bird; debian_haproxy; debian_nginx; debian_bind; debian_resolved; debian_podman; debian_docker; debian_registry; debian_pebble; debian_postgresql; debian_nfs; debian_kernel; fi
[ "${1:-}" != libvirt ] || debian_packages $LIBVIRT_PACKAGES
python_environment
if [ "${1:-}" = tests ]; then upstream_suites; fi
