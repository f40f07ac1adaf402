"""Shell functions that judge and find disks. The preflight, the scripts that change disks and an OSD's unit all use the same ones.

Source of the label: `bluestore_bdev_label_t::encode` in Ceph's src/os/bluestore/bluestore_types.cc. It begins with a line of text and
a line with the OSD's UUID. From Ceph 19 on it has copies at 1, 10, 100 and 1000 GiB (`bdev_label_positions` in BlueStore.cc).
"""

LABEL = "bluestore block device"
FUNCTIONS = rf"""
read_block() {{ timeout 10 dd if="$1" bs=4096 skip="${{2:-0}}" count=1 iflag=direct,nonblock status=none 2>/dev/null; }}
label() {{ read_block "$@" | tr -c '[:print:]' ' '; }}

# has_label DEVICE UUID [BLOCK]
has_label() {{ case $(label "$1" "${{3:-0}}") in "{LABEL} $2 "*) return 0 ;; esac; return 1; }}

# find_disk UUID PATH: prints the device with an OSD's label. Pods' volumes and what lies on them hang while Ceph is away.
find_disk() {{
  own_disks=$(lsblk -dnrpo NAME | grep -vE '^/dev/(loop|nbd|rbd|sr|fd|z?ram)' | xargs -r lsblk -nrpo NAME) || true
  for candidate in "$2" /dev/disk/by-id/* $own_disks; do
    case $candidate in "$2") ;; /dev/disk/by-id/dm-*) continue ;; esac
    if test -b "$candidate" && has_label "$candidate" "$1"; then readlink -f "$candidate"; return 0; fi
  done
  return 1
}}

is_readable() {{ test -b "$1" && test "$(read_block "$1" | wc -c)" = 4096; }}

# obstacle PATH: prints why a disk is not empty and usable, or nothing.
obstacle() {{
  test -e "$1" || {{ echo "does not exist"; return; }}
  test -b "$1" || {{ echo "is not a block device"; return; }}
  is_readable "$1" || {{ echo "can't be read"; return; }}
  users=$(lsblk -nro NAME,MOUNTPOINT "$1") && signatures=$(wipefs --no-act --noheadings --output TYPE "$1") &&
    is_read_only=$(blockdev --getro "$1") || {{ echo "can't be examined with lsblk, wipefs and blockdev"; return; }}
  mounts=$(echo "$users" | awk 'NF > 1 {{print $2}}' | paste -sd ' ')
  children=$(echo "$users" | awk 'NR > 1 {{print $1}}' | paste -sd ' ')
  if test -n "$mounts"; then echo "is mounted at $mounts"
  elif test -n "$children"; then echo "has the partitions or volumes $children"
  elif test -n "$signatures"; then echo "has a signature of $(echo "$signatures" | sort -u | paste -sd ' ')"
  elif label "$1" | grep -q '^{LABEL}'; then echo "has a signature of ceph_bluestore"
  elif test "$is_read_only" != 0; then echo "is read-only"
  fi
}}

# erase_label UUID PATH: makes an OSD's disk empty, wherever it is now. The first label goes last, because it identifies the disk.
erase_label() {{
  device=$(find_disk "$1" "$2") || return 0
  for block in 262144000 26214400 2621440 262144 0; do
    if has_label "$device" "$1" $block; then
      dd if=/dev/zero of="$device" bs=4096 seek=$block count=1 oflag=direct conv=notrunc,fsync status=none
    fi
  done
}}
"""
