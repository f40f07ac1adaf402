# The part of setup.sh that brings programs from the distribution's packages. Needs $groups, $scratch, say, fail and wanted.
# shellcheck shell=sh disable=SC2046,SC2086,SC2154

present() {
    case $1 in
        *.so.*) ldconfig -p | grep -qF "$1 " ;;
        *.pc) pkg-config --exists "${1%.pc}" ;;
        libpcap) ldconfig -p | grep -qF libpcap.so. ;;
        libfaketime) ls /usr/lib/*/faketime /usr/lib*/faketime /usr/local/lib/faketime | grep -q libfaketimeMT ;;
        cni-plugins) [ -x /usr/lib/cni/bridge ] || [ -x /usr/libexec/cni/bridge ] ;;
        ca-certificates) [ -s /etc/ssl/certs/ca-certificates.crt ] || [ -d /etc/pki/ca-trust ] ;;
        tzdata) [ -e /usr/share/zoneinfo/Etc/UTC ] ;;
        static-busybox) [ -x build/bin/busybox ] || { command -v busybox && ! ldd "$(command -v busybox)"; } ;;
        venv) python3 -c 'import ensurepip' || { uv --version && python3 --version; } ;;
        systemd-resolved) command -v "$1" || [ -x "/usr/lib/systemd/$1" ] ;;
        # A build folder may come from another machine, without the libraries of its programs.
        *) if [ -x "build/bin/$1" ]; then ! ldd "build/bin/$1" | grep -q 'not found'; else command -v "$1"; fi ;;
    esac >/dev/null 2>&1
}

# Prints the rows of programs.txt that this stage needs and this machine lacks.
missing_rows() {
    while read -r group program how debian fedora; do
        if wanted "$group" && ! present "$program" </dev/null; then echo "$program $how $debian $fedora"; fi
    done <scripts/programs.txt
}

# Prints the folders of build/ that are missing. Each holds whole packages, which tests run without installing them.
missing_trees() {
    if wanted ceph && [ -d build/ceph ] && [ ! -e build/ceph/usr/bin/ceph-mgr ]; then rm -r build/ceph; fi  # it lacks packages
    for entry in ceph:ceph vm:nfs vm:lvm vm:selinux vm:vm tests:bind tests:podman tests:docker tests:postgresql tests:ufw; do
        if wanted "${entry%:*}" && [ ! -d "build/${entry#*:}" ]; then echo "${entry#*:}"; fi
    done
}

# selection CONDITION COLUMN: distinct values of the missing rows, on one line.
selection() { echo "$rows" | awk "NF && $1 {print \$$2}" | sort -u | xargs; }

# dependencies PATTERN PACKAGE...: asked of apt, since the names of libraries differ between releases.
dependencies() {
    pattern=$1
    shift
    apt-cache depends "$@" 2>/dev/null | awk -v pattern="$pattern" '$1 == "Depends:" && $2 ~ pattern {print $2}' | sort -u
}

not_installed() {
    for package in "$@"; do
        dpkg-query -W -f '${db:Status-Status}\n' "$package:$(dpkg --print-architecture)" 2>/dev/null | grep -qx installed || echo "$package"
    done
}

# Runs a command, and shows its output only if it fails.
quietly() { "$@" >"$scratch/output" 2>&1 || { cat "$scratch/output" >&2; return 1; }; }

apt_install() {
    [ $# -gt 0 ] || return 0
    options="--no-remove --no-upgrade --no-install-recommends"
    [ "$(id -u)" = 0 ] || fail "packages are missing. Run: sudo apt-get install $options $*"
    quietly apt-get install --simulate $options "$@" ||
        fail "apt cannot install $* beside the installed packages. Nothing was installed or removed."
    say "installing $*"
    additions=$(awk '$1 == "Inst" && $3 !~ /^\[/ {print $2}' "$scratch/output" | xargs)
    upgrades=$(awk '$1 == "Inst" && $3 ~ /^\[/ {print $2}' "$scratch/output" | xargs)
    [ -z "$additions" ] || say "with dependencies, the new packages are: $additions"
    [ -z "$upgrades" ] || say "they need newer versions of: $upgrades"
    # SYSTEMD_OFFLINE makes systemctl start and restart nothing (systemd's docs/ENVIRONMENT.md); only libvirt's daemon is wanted.
    # NEEDRESTART_SUSPEND keeps Ubuntu's hook from restarting other services (needrestart(1)).
    offline=SYSTEMD_OFFLINE=1
    ! wanted libvirt || offline=""
    # Nobody would see dpkg's question about a changed configuration file, so the user's file is kept.
    options="$options -y -o DPkg::Lock::Timeout=120 -o DPkg::Options::=--force-confold"
    quietly apt-get install --download-only $options "$@" || fail "apt could not download $*"
    # Ctrl-C waits for dpkg: the next run would take the programs of unconfigured packages as installed.
    interrupted=""
    trap 'interrupted=yes' INT TERM HUP
    quietly setsid --wait env $offline NEEDRESTART_SUSPEND=1 DEBIAN_FRONTEND=noninteractive \
        apt-get install $options "$@" </dev/null || fail "apt could not install $*"
    case " $additions " in *" containerd "*)
        say "disabling the new containerd service: every lab node runs its own"
        rm -f /etc/systemd/system/multi-user.target.wants/containerd.service
        [ -n "$offline" ] || [ ! -d /run/systemd/system ] || systemctl stop containerd.service
    esac
    trap 'exit 130' INT TERM HUP
    [ -z "$interrupted" ] || exit 130
}

tree_packages() {
    case $1 in
        bind) echo bind9 bind9-libs; return ;;  # their other libraries come with dig
        ufw) echo ufw; return ;;
        vm) dependencies '^linux-image-' linux-image-cloud-amd64; return ;;
        ceph) set -- ceph-base ceph-common ceph-fuse ceph-mds ceph-mgr ceph-mgr-modules-core ceph-mon ceph-osd \
            python3-ceph-argparse python3-ceph-common python3-cephfs python3-prettytable python3-rados python3-rbd python3-wcwidth \
            python3-dateutil python3-six python3-yaml python3-requests $(dependencies '^python3-' python3-requests) \
            qemu-block-extra qemu-system-common qemu-utils ;;
        podman) set -- podman conmon ;;
        nfs) set -- nfs-common nfs-kernel-server ;;
        lvm) set -- lvm2 dmsetup dmeventd cryptsetup-bin thin-provisioning-tools udev ;;
        selinux) set -- selinux-policy-src checkpolicy policycoreutils gawk m4 zstd ;;
        docker) set -- docker.io $(apt-cache pkgnames docker-cli | grep -x docker-cli) ;;
        postgresql) set -- $(dependencies '^postgresql-(client-)?[0-9]' postgresql postgresql-client) libpq5 ;;
    esac
    echo "$@" $(apt-get install --simulate --no-install-recommends "$@" | awk '$1 == "Inst" && $2 ~ /^lib/ && $3 !~ /^\[/ {print $2}')
}

# extract FOLDER PACKAGE...
extract() {
    folder=$1
    shift
    mkdir -p "$folder"
    for package in "$@"; do dpkg -x "$scratch/$package"_*.deb "$folder"; done
}

unpack_tree() {
    name=$1
    shift
    [ $# -gt 0 ] || { say "this system has no package for build/$name: the tests that need it cannot run"; return; }
    say "unpacking into build/$name, without installing: $*"
    if [ "$name" = vm ]; then
        extract "$scratch/vm/kernel" "$@"
        [ -e "$scratch/vm/kernel/lib" ] || ln -s usr/lib "$scratch/vm/kernel/lib"
        busybox depmod -b "$scratch/vm/kernel" "${1#linux-image-}"
    else
        extract "$scratch/$name" "$@"
        [ -e "$scratch/$name/sbin" ] || ln -s usr/sbin "$scratch/$name/sbin"
    fi
    mv -T "$scratch/$name" "build/$name"
}

unpack_programs() {
    [ $# -gt 0 ] || return 0
    say "unpacking into build/bin, without installing: $*"
    extract "$scratch/programs" "$@"
    for program in $(selection '$2 == "unpack"' 1); do
        program=${program#static-}
        file=$(find "$scratch/programs" -type f -name "$program" \( -path "*bin/$program" -o -path "*/lib/systemd/$program" \) | head -1)
        [ -n "$file" ] || fail "none of these packages contains $program: $*"
        mv "$file" build/bin/
    done
    # From OpenSSH 9.8 on, sshd runs these for each connection.
    find "$scratch/programs" -type f \( -name sshd-session -o -name sshd-auth \) -exec mv {} build/bin/ \;
}

with_apt() {
    # One unreachable repository of a third party must not stop set-up; a package that is really missing does, below.
    [ "$(id -u)" != 0 ] || quietly apt-get update || say "apt-get update failed: using the package lists as they are"
    daemons=$(selection '$2 == "unpack"' 3)
    # libjs packages are the files of web pages, which no test opens.
    apt_install $(selection '$2 == "install"' 3) $([ -z "$daemons" ] || not_installed $(dependencies '^lib' $daemons | grep -v '^libjs-'))
    downloads=$daemons
    for tree in $trees; do
        tree_packages "$tree" >"$scratch/$tree.list"
        downloads="$downloads $(cat "$scratch/$tree.list")"
    done
    set -- $(printf '%s\n' $downloads | sort -u)
    [ $# = 0 ] || (cd "$scratch" && quietly apt-get download "$@") || fail "apt could not download $*"
    unpack_programs $daemons
    for tree in $trees; do unpack_tree "$tree" $(cat "$scratch/$tree.list"); done
}

# Fedora's packages start no service. dnf removes a package only with --allowerasing, or for one that obsoletes it (dnf.conf(5)).
with_dnf() {
    set -- $(selection '$4 == "-"' 1) $trees
    [ $# = 0 ] || say "these come from Debian's packages only, so their tests cannot run: $*"
    set -- $(selection '$4 != "-"' 4)
    [ $# -gt 0 ] || return 0
    [ "$(id -u)" = 0 ] || fail "packages are missing. Run: sudo dnf install $*"
    say "installing $*"
    dnf install -y --setopt=obsoletes=0 --setopt=install_weak_deps=0 "$@"
    rows=$(missing_rows | awk '$4 != "-"')
    [ -z "$rows" ] || fail "still missing: $(selection 1 1). Reinstall these packages: $(selection 1 4)"
}

system_packages() {
    rows=$(missing_rows)
    trees=$(missing_trees)
    [ -n "$rows$trees" ] || return 0
    if command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; then
        with_apt
        rows=$(missing_rows)
        [ -z "$rows" ] || fail "still missing: $(selection 1 1). Reinstall these packages: $(selection 1 3)"
    elif command -v dnf >/dev/null; then
        with_dnf
    elif [ -n "$rows" ]; then
        fail "neither apt nor dnf is here. Install these with your package manager, then run this again: $(selection 1 1)"
    fi
}
