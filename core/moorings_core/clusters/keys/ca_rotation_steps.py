"""The two halves of a CA rotation, each of which can be repeated after an interruption."""

from moorings_core.base.name_lists import some
from moorings_core.base.pki.trust_bundle import RETIRE, SERVE, SIGN, TRUST
from moorings_core.base.terminal.progress import say

from .ca_rotation_driver import CaRotationDriver, RotationRefused


async def rotate(driver: CaRotationDriver, *, dry_run: bool = False) -> None:
    """Have new keys trusted beside the old ones. Raises RotationRefused."""
    phase = await driver.phase()
    if phase == SERVE:
        raise RotationRefused("a rotation is being finished: run `moorings ca finish` first")
    if dry_run:
        await driver.require_upgraded()
        return
    await (driver.resume() if phase in (TRUST, SIGN) else driver.begin())
    if phase != SIGN:
        await driver.advance()


async def finish(driver: CaRotationDriver, *, force: bool, dry_run: bool = False) -> None:
    """End the trust in the old keys. Raises RotationRefused."""
    phase = await driver.phase()
    if phase in ("", TRUST):
        raise RotationRefused("no new CA is trusted everywhere: run `moorings ca rotate` first")
    if dry_run:
        if not force and phase != RETIRE:
            await _require_all_prepared(driver, pods=phase == SIGN)
        return
    await driver.resume()
    while (phase := await driver.phase()) != RETIRE:
        if not force:
            await _require_all_prepared(driver, pods=phase == SIGN)
        if phase == SERVE and (renewed := await driver.renew_token_secrets()):
            say(f"These Secrets get new tokens, which their users need: {', '.join(renewed)}")
        await driver.advance()


async def _require_all_prepared(driver: CaRotationDriver, *, pods: bool) -> None:
    if nodes := await driver.nodes_not_waited_for():
        raise RotationRefused(f"nodes are not Ready, and would have to join again: {some(nodes)}. Start or delete them, or give --force")
    if pods and (earlier := await driver.pods_from_before()):
        problem = f"pods may have only the old CA or token in memory: {some(earlier)}"
        raise RotationRefused(f"{problem}. Restart them, or give --force if they do not use the API or read their files again")
