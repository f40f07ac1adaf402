"""A lab's hosts can't reboot themselves, so `systemctl reboot` has them switched off and on."""

import threading

SYSTEMCTL = '#!/bin/sh\ntest "$1" = reboot || exec /usr/bin/systemctl "$@"\necho > /run/firmware\n'


class Firmware:
    """order: the hosts that have asked for a reboot. broken: those that stay off."""

    def __init__(self, hosts):
        self.hosts, self.order, self.broken = hosts, [], set()

    def install(self, names):
        for host in names:
            self.hosts.write("/usr/local/bin/systemctl", SYSTEMCTL, host)
            self.hosts.on(host, "chmod +x /usr/local/bin/systemctl")
            self.watch(host)

    def watch(self, host):
        self.hosts.on(host, "mkfifo /run/firmware")
        threading.Thread(target=self._serve, args=(host,), daemon=True).start()

    def _serve(self, host):
        if self.hosts.on(host, "read request < /run/firmware", check=False, timeout=2400).returncode == 0:
            self.order.append(host)
            self.hosts.on(host, "/usr/bin/systemctl halt; sync")
            self.hosts.lab.moorings("node", "poweroff", f"{self.hosts.lab.name}/{host}")
            if host not in self.broken:
                self.start(host)

    def start(self, host):
        self.hosts.lab.moorings("node", "start", f"{self.hosts.lab.name}/{host}")
        self.watch(host)
