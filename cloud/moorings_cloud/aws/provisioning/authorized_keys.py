"""sshd's AuthorizedKeysCommand for EC2 Instance Connect. Its source runs on machines, so it imports only the standard library.

Debian 12 has no package of AWS' own command. That one also verifies a signature; this one trusts the metadata service, as cloud-init does.
Source: eic_curl_authorized_keys and eic_parse_authorized_keys in aws/aws-ec2-instance-connect-config.
"""

import sys
import time
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import quote

TOKEN = "X-aws-ec2-metadata-token"


def fetch(service: str, method: str, path: str, headers: dict[str, str]) -> str:
    """Return a value of the metadata service, "" if it has none. Raises OSError."""
    with closing(HTTPConnection(service, timeout=2)) as connection:
        connection.request(method, f"/latest/{path}", headers=headers)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else ""


def valid_keys(text: str, instance: str, now: float) -> Iterator[str]:
    """Yield the keys for an instance that have not expired. Each follows lines of the form #NAME=VALUE."""
    fields: dict[str, str] = {}
    for line in text.splitlines():
        if line.startswith("#"):
            name, _, value = line[1:].partition("=")
            fields[name] = value
            continue
        if line.startswith("ssh-") and fields.get("Instance") == instance and int(fields.get("Timestamp", 0)) > now:
            yield line
        fields = {}


def main(service: str, user: str) -> None:
    """Print the keys that may log in as a user."""
    headers = {TOKEN: fetch(service, "PUT", "api/token", {f"{TOKEN}-ttl-seconds": "5"})}
    instance = fetch(service, "GET", "meta-data/instance-id", headers)
    text = fetch(service, "GET", f"meta-data/managed-ssh-keys/active-keys/{quote(user, safe='')}/", headers)
    sys.stdout.writelines(f"{key}\n" for key in valid_keys(text, instance, time.time()))


if __name__ == "__main__":
    main(*sys.argv[1:])
