#!/bin/sh
# Runs the program of build/ceph that has the name of the link to this script. Ceph's packages are unpacked, not installed,
# because they would start services.
tree=$(readlink -f "$0")
tree=${tree%/scripts/*}/build/ceph
for libraries in "$tree"/usr/lib/*-linux-gnu; do break; done
export LD_LIBRARY_PATH="$libraries:$libraries/ceph:$tree/lib/${libraries##*/}" PYTHONPATH="$tree/usr/lib/python3/dist-packages"
export QEMU_MODULE_DIR="$libraries/qemu"
export CEPH_ARGS="--plugin-dir=$libraries/ceph --erasure-code-dir=$libraries/ceph/erasure-code --osd-class-dir=$libraries/rados-classes ${CEPH_ARGS:-}"
exec "$tree/usr/bin/${0##*/}" "$@"
