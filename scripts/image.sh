#!/bin/sh
# Builds the Containerfile without a daemon and without a registry, into build/image/moorings.tar: scripts/image.sh [OPTION of buildah build]...
#   TARGET `labs` for the image for labs, which goes into build/image/moorings-labs.tar; default: the image of the chart
#   IMAGE  the image's name; default: localhost/moorings:VERSION, or localhost/moorings-labs:VERSION
#   BASE   a Debian 12 image to start from; default: one that is bootstrapped from Debian's packages
# Layers are kept in build/image. Delete that folder to get Debian's latest updates.
set -eu
cd "$(dirname "$0")/.."
folder=$PWD/build/image
name=moorings${TARGET:+-$TARGET}
image=${IMAGE:-localhost/$name:$(sed -n 's/^version = "\(.*\)"$/\1/p' pyproject.toml)}
base=${BASE:-localhost/moorings-base:12}
certificates=${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}

# In a mount namespace, so that an interrupted build leaves no mount behind.
buildah() { unshare --mount buildah --root "$folder/storage" --runroot "$folder/run" --storage-driver "${STORAGE_DRIVER:-overlay}" "$@"; }

bootstrap() {
    echo "image: bootstrapping Debian 12" >&2
    mkdir -p "$folder/base"
    unshare --mount mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io \
        --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-include=/usr/share/doc/*/copyright' \
        --customize-hook='printf "#!/bin/sh\nexit 101\n" > "$1/usr/sbin/policy-rc.d" && chmod +x "$1/usr/sbin/policy-rc.d"' \
        --customize-hook=': > "$1/etc/resolv.conf"; : > "$1/etc/hostname"' \
        bookworm "$folder/base/root.tar"
    printf 'FROM scratch\nADD root.tar /\nENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n' > "$folder/base/Containerfile"
    buildah build --quiet --tag "$base" "$folder/base"
    rm -r "$folder/base"
}

[ "$(id -u)" = 0 ] || { echo "image: run this as root, or use \`podman build .\`" >&2; exit 1; }
mkdir -p "$folder"
exec 9>"$folder/lock" && flock 9 # suites that run side by side build the same archive
[ -n "${BASE:-}" ] || buildah inspect --type image "$base" >/dev/null 2>&1 || bootstrap
[ ! -f "$certificates" ] || set -- --secret "id=ca,src=$certificates" "$@"
[ -z "${TARGET:-}" ] || set -- --target "$TARGET" "$@"
buildah build --layers --isolation chroot --build-arg "BASE=$base" --tag "$image" "$@" .
rm -f "$folder/$name.tar.new"
buildah push --quiet "$image" "docker-archive:$folder/$name.tar.new:$image"
mv "$folder/$name.tar.new" "$folder/$name.tar"
echo "image: $image is in build/image/$name.tar"
