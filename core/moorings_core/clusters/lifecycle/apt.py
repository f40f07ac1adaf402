"""Scripts that install and upgrade packages where apt may be busy, or may have been interrupted. Source: apt-get(8), dpkg(1)."""

import shlex
from collections.abc import Collection

LOCK_SECONDS = 900
KEEP_CONFIGURATION = ("--force-confdef", "--force-confold")
"""dpkg would ask about a file that is there already, such as containerd's config.toml, and fail without an answer"""
DPKG_OPTIONS = " ".join(f"-o Dpkg::Options::={option}" for option in KEEP_CONFIGURATION)
INSTALL = f"apt-get -qq {DPKG_OPTIONS} install --yes --no-remove --no-install-recommends"
UPGRADE = f"apt-get -qq {DPKG_OPTIONS} upgrade --yes --with-new-pkgs --no-install-recommends"
"""A kernel with another ABI is a new package. `upgrade` never removes one"""
UNFINISHED_PACKAGES = r"dpkg-query -Wf '${db:Status-Status} ${Package}\n' | sed -nE 's/^(half-installed|unpacked|half-configured) //p'"
PARTLY_UNPACKED = r"dpkg-query -Wf '${db:Status-Eflag} ${binary:Package}\n' | sed -n 's/^reinstreq //p'"
WHEN_UNLOCKED = """\
when_unlocked() {
  until output=$("$@" 2>&1); do
    case $output in
      *"Could not get lock"* | *"locked by another process"*) test "$(date +%s)" -lt $deadline || return 1 ;;
      *) return 1 ;;
    esac
    sleep 1
  done
}
"""
"""DPkg::Lock::Timeout covers neither the lock of the lists nor that of the downloads"""


def install_script(packages: Collection[str]) -> str:
    """Return the script that installs packages, and removes none. If an interrupted installation is in the way, it completes that first.

    An update fails if any source does, such as the installation's DVD, and succeeds if none can be reached. So only the installation
    decides, and its error includes what the update has said. LANGUAGE would translate apt's messages in spite of LC_ALL.
    """
    return _script("when_unlocked apt-get -qq update || true", f"when_unlocked {INSTALL} {shlex.join(packages)}")


def upgrade_script() -> str:
    """Return the script that upgrades all packages. It fails if a source can't be read, whose updates it would miss."""
    return _script("when_unlocked apt-get -qq -o APT::Update::Error-Mode=any update || fail", f"when_unlocked {UPGRADE}")


def _script(update: str, install: str) -> str:
    return f"""\
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 LANGUAGE=
deadline=$(($(date +%s) + {LOCK_SECONDS}))
{WHEN_UNLOCKED}
fail() {{
  printf '%s\\n' "$update_output" "$output" >&2
  exit 1
}}
was_interrupted() {{
  case $output in *"dpkg was interrupted"*) return 0 ;; esac
  test -n "$({UNFINISHED_PACKAGES})"
}}
repair() {{
  when_unlocked dpkg {" ".join(KEEP_CONFIGURATION)} --configure --pending || true  # apt brings the dependencies that it misses
  when_unlocked {INSTALL} --fix-broken --reinstall $({PARTLY_UNPACKED})
}}
update_output=
{update}
update_output=$output
if ! {install}; then
  was_interrupted || fail
  repair || fail
  {install} || fail
fi
"""
