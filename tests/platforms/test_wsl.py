"""WSL 2's kernel for x86 had no nft_fib_inet before 6.6.114. Source: microsoft/WSL, issue 13479."""

import pytest

from . import emulated, scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(emulated.SECONDS + 300)]
REMOVE = "rm /lib/modules/*/kernel/net/netfilter/{}.ko*\n"


@pytest.mark.parametrize(("module", "rule"), [("nft_fib_inet", "fib saddr . iif oif exists"), ("nft_numgen", "add rule in")])
def test_the_rule_and_its_module_are_named(module, rule):
    assert emulated.run(REMOVE.format(module) + scripts.refused(rule, module, "wsl --update")) == 0
