#!/bin/sh
# Brings what this machine lacks: scripts/setup.sh [STAGE]. It looks for programs (scripts/programs.txt) and never removes a package.
#   (none)   labs and the demo: their programs, uv, and .venv from uv.lock
#   python   only uv and .venv; needs no root
#   quick    what `make test` needs
#   vm       quick, QEMU and a kernel
#   go       quick and Go's tool chain
#   ceph     labs, and Ceph's programs in build/ceph, for labs with the backends ceph and cephfs
#   backups  labs, and restic for backups of volumes; it is built with Go unless a recent one is installed
#   image    buildah and mmdebstrap, for `make image`
#   tests    all of these, the other tests' programs and upstream's suites
#   libvirt  labs, libvirt and its Python binding
set -eu
cd "$(dirname "$0")/.."

# Another clone's programs must not count as installed: they are gone under sudo, in the next shell, and on tests' own machines.
path_without_other_clones() (
    IFS=:
    set -f
    for directory in $PATH; do
        clone="$directory/../.."
        if [ ! -d "$clone/labs/moorings_labs" ] || [ "$clone" -ef . ]; then printf '%s:' "$directory"; fi
    done
)

PATH="$(path_without_other_clones)/usr/local/sbin:/usr/sbin:/sbin:$PWD/build/bin"
export PATH LC_ALL=C
export UV_SYSTEM_CERTS="${UV_SYSTEM_CERTS:-true}"  # like apt and pip, trust the CA of a company's proxy
umask 022  # what root sets up is also run by the clone's owner, and by other users in tests

CSI_SANITY=github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@v5.6.0
RESTIC=github.com/restic/restic/cmd/restic@v0.18.1
CNITOOL=github.com/containernetworking/cni/cnitool@v1.3.1
CNI_PLUGINS=github.com/containernetworking/plugins
CNI_PLUGINS_VERSION=v1.9.1
GO_TOOLCHAIN=v0.0.1-go1.27.5.linux-amd64
GO_TOOLCHAIN_SUM=h1:sPYjVmg/vHAi/rEghTfQ5CSKqd8QbAv6L5gH4KGPkms=  # as `go mod download -json golang.org/toolchain@VERSION` prints it
if [ "$(uname -m)" = aarch64 ]; then
    GO_TOOLCHAIN=${GO_TOOLCHAIN%amd64}arm64
    GO_TOOLCHAIN_SUM=h1:xqtd9UKflCdYzddKKf91/hK230lMTqlPHPimV/aLMlw=
fi
MODULES="$CNI_PLUGINS@$CNI_PLUGINS_VERSION k8s.io/kubernetes@v1.37.2 k8s.io/api@v0.37.2 k8s.io/apimachinery@v0.37.2 k8s.io/apiextensions-apiserver@v0.37.2 k8s.io/kube-aggregator@v0.37.2 github.com/coredns/coredns@v1.15.0 sigs.k8s.io/gateway-api@v1.6.3"

say() { echo "setup: $*"; }
fail() { say "$@" >&2; exit 1; }
wanted() { case " $groups " in *" $1 "*) return 0 ;; *) return 1 ;; esac; }

. scripts/packages.sh

is_supported_python() { "$1" -c 'import sys; sys.exit(not (3, 11) <= sys.version_info < (3, 15))' 2>/dev/null; }

python_environment() {
    uv=uv
    if ! uv --version >/dev/null 2>&1; then
        uv=build/uv/bin/uv
        if [ ! -x "$uv" ]; then
            say "installing uv into build/uv"
            python3 -m venv --clear build/uv
            build/uv/bin/pip install -q --disable-pip-version-check --require-hashes -r scripts/uv-requirements.txt
        fi
    fi
    # Where the version in .python-version is not installed, the distribution's Python saves a download from outside the package indexes.
    # Where that is not supported either, as on Ubuntu 22.04, uv downloads one.
    if [ -z "${UV_PYTHON:-}" ] && ! "$uv" python find >/dev/null 2>&1 && is_supported_python /usr/bin/python3; then
        export UV_PYTHON=/usr/bin/python3
    fi
    # libvirt's binding is compiled against the machine's libvirt, where all that this needs is there.
    extras=""
    ! { command -v gcc && pkg-config --exists libvirt python3; } >/dev/null 2>&1 || extras="--extra libvirt"
    # Scripts in .venv name their Python by its absolute path, and uv does not notice that the clone was moved or copied.
    reinstall=""
    [ ! -f .venv/bin/pytest ] || grep -qF "$(pwd -P)/.venv/bin/python" .venv/bin/pytest || reinstall=--reinstall
    [ -d .venv ] || say "installing the Python packages of uv.lock into .venv"
    # shellcheck disable=SC2086
    UV_PROJECT_ENVIRONMENT=.venv "$uv" sync -q --frozen $extras $reinstall
    [ "$uv" = uv ] || [ -e .venv/bin/uv ] || ln -sf "../../$uv" .venv/bin/  # for the commands that `moorings doctor` prints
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

# Debian 12 has restic 0.14, which fills holes and changes link targets that are not UTF-8.
recent_restic() {
    for program in restic build/bin/restic; do
        if "$program" version 2>/dev/null | grep -Eq '^restic (0\.(1[89]|[2-9][0-9])|[1-9])'; then return 0; fi
    done
    find_go || fail "backups need restic 0.18 or later, and no Go module proxy answers to build it"
    say "building $RESTIC into build/bin"
    CGO_ENABLED=0 GOBIN="$PWD/build/bin" GOFLAGS=-mod=mod go install "$RESTIC"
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

case ${1:-labs} in
    python) groups="" ;;
    labs | image) groups="${1:-labs}" ;;
    quick | libvirt | ceph | backups) groups="labs $1" ;;
    vm | go) groups="labs quick $1" ;;
    tests) groups="labs quick vm go ceph backups image tests" ;;
    *) fail "unknown stage '$1': use python, quick, vm, go, ceph, backups, image, tests or libvirt, or none for labs" ;;
esac

if [ -z "$groups" ]; then  # without a scratch folder: after `sudo make demo`, build/ belongs to root
    python_environment
    exit
fi

mkdir -p build/bin
scratch=$(mktemp -d "$PWD/build/setup.XXXXXX")
trap 'wait; rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM HUP

if present venv && present ca-certificates && ! wanted libvirt; then
    python_environment &  # neither needs the other, and both mostly wait for downloads
    system_packages
    wait $!
else
    system_packages
    python_environment
fi
ceph_programs="ceph ceph-bluestore-tool ceph-fuse ceph-mds ceph-mgr ceph-mon ceph-osd monmaptool rados rbd qemu-storage-daemon"
for program in $ceph_programs; do
    [ ! -x "build/ceph/usr/bin/$program" ] || ln -sf ../../scripts/unpacked-ceph.sh "build/bin/$program"
done
! wanted backups || recent_restic
# moorings also looks for programs next to its Python, so .venv/bin/moorings works without build/bin in PATH.
for program in haproxy bird birdc sshd restic $ceph_programs; do
    [ ! -x "build/bin/$program" ] || ln -sf "../../build/bin/$program" .venv/bin/
done
if wanted quick || wanted ceph; then .venv/bin/python scripts/host_wheels.py; fi
if wanted tests; then
    upstream_suites
elif wanted go; then
    find_go || fail "Go is not installed, and no Go module proxy answers"
fi
