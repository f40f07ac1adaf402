"""Keeps the user's cloud credentials out of a lab that imitates a platform, and points the clouds' SDKs at the lab's double.

Source of the names: google-auth's environment_vars.py and _cloud_sdk.py; "AWS SDKs and Tools Reference Guide", settings reference.
"""

import os
import pwd
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_labs.layout import Layout
from moorings_labs.platform_record import DAEMON, Platform

INHERITED = ("PATH", "HOME", "LANG", "LANGUAGE", "TERM", "COLORTERM", "NO_COLOR", "TZ", "TMPDIR", "COLUMNS", "XDG_CACHE_HOME")
INHERITED_PREFIXES = ("LC_", "PYTHON", "MOORINGS_LAB_", "COVERAGE_")
"""All other variables stay outside: a list of the secret ones would never be complete"""
IN_HOME = (".aws", ".boto", ".config/gcloud", ".config/moorings", ".gsutil", ".kube", ".ssh")
OF_THE_MACHINE = ("/etc/boto.cfg",)
PATH_VARIABLES = (
    "GOOGLE_APPLICATION_CREDENTIALS",
    "CLOUDSDK_CONFIG",
    "CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE",
    "CLOUDSDK_AUTH_ACCESS_TOKEN_FILE",
    "AWS_SHARED_CREDENTIALS_FILE",
    "AWS_CREDENTIAL_FILE",
    "AWS_CONFIG_FILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "BOTO_CONFIG",
)
GOOGLE_HOSTS = ("compute", "iam", "iamcredentials", "cloudresourcemanager", "serviceusage", "storage", "oauth2", "www")
NO_CREDENTIALS = {
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
    "AWS_CREDENTIAL_FILE": os.devnull,
    "AWS_EC2_METADATA_DISABLED": "true",
    "NO_GCE_CHECK": "true",
}
"""For the double's process, which has this machine's files and imports boto3"""
API_PORT = 8480
SHARED = "/run/lab-cloud"
"""Where machines see `shared_directory`"""


def shared_directory(layout: Layout) -> Path:
    """Return the directory with the certificate of the double's CA."""
    return layout.node_root(DAEMON) / "shared"


def api_address(layout: Layout) -> str:
    """Return where the double listens: the switch's own address."""
    return layout.address(1)


def inherited(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that a process of the lab may have of its caller's."""
    return {name: value for name, value in environment.items() if name in INHERITED or name.startswith(INHERITED_PREFIXES)}


def variables(layout: Layout, platform: Platform) -> dict[str, str]:
    """Return the variables of every program in the lab. The SDK of another cloud gets to look nowhere."""
    endpoint = f"{api_address(layout)}:{API_PORT}"
    google = {"GCE_METADATA_HOST": endpoint, "GCE_METADATA_IP": endpoint, "REQUESTS_CA_BUNDLE": f"{SHARED}/ca.crt"}
    amazon = {"AWS_ENDPOINT_URL": f"http://{endpoint}", "AWS_EC2_METADATA_SERVICE_ENDPOINT": f"http://{endpoint}"}
    switches = {"NO_GCE_CHECK": str(platform.like != "gce").lower(), "AWS_EC2_METADATA_DISABLED": str(platform.like != "aws").lower()}
    return switches | {"gce": google, "aws": amazon}.get(platform.like, {})


def hosts_file(layout: Layout, platform: Platform, addresses: Mapping[str, str]) -> str:
    """Return a machine's /etc/hosts. addresses: by host name."""
    lines = ["127.0.0.1 localhost", "::1 localhost ip6-localhost", *(f"{address} {name}" for name, address in addresses.items())]
    if platform.like == "gce":
        lines += (f"{api_address(layout)} {host}.googleapis.com" for host in GOOGLE_HOSTS)
    return "\n".join(lines) + "\n"


def credential_paths(layout: Layout) -> list[str]:
    """Return the files and directories of this machine that the lab's machines must not have.

    Those that variables name are recorded, since the double's process starts machines without the user's variables.
    """
    record = layout.root / "hidden-paths"
    known = set(map(os.fsdecode, record.read_bytes().split(b"\0"))) if record.exists() else set()
    named = {os.path.abspath(os.path.expanduser(os.environ[name])) for name in PATH_VARIABLES if os.environ.get(name)}
    if config_home := os.environ.get("XDG_CONFIG_HOME"):
        named |= {os.path.abspath(f"{config_home}/{name}") for name in ("gcloud", "moorings")}
    homes = {os.path.expanduser("~"), *(user.pw_dir for user in pwd.getpwall() if user.pw_uid == 0 or user.pw_uid >= 1000)}
    if sudo_user := os.environ.get("SUDO_USER"):  # users of a directory service are not listed
        homes.add(os.path.expanduser(f"~{sudo_user}"))
    paths = {*named, *OF_THE_MACHINE, *(f"{home}/{name}" for home in homes if os.path.isdir(home) for name in IN_HOME)}
    targets = {os.path.realpath(link) for path in paths if os.path.isdir(path) for link in Path(path).iterdir() if link.is_symlink()}
    paths = {*map(os.path.realpath, paths), *filter(os.path.isfile, targets)}
    paths = {path for path in paths if not path.startswith(("/dev/", "/proc/"))} | known
    if paths != known:
        atomic_files.write(record, b"\0".join(map(os.fsencode, sorted(paths))))
    return sorted(paths)
