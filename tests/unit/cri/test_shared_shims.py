"""Whether pods share a shim is asked once for each start of the runtime."""

from unittest.mock import AsyncMock

from moorings_core.kubernetes.cri.remote_runtime import CriRuntime, cri
from moorings_core.ports.runtime import SHIM_GROUP


async def test_the_configuration_is_read_again_only_from_a_new_socket(tmp_path):
    runtime = CriRuntime(tmp_path / "socket")
    for config in ("", SHIM_GROUP):
        (tmp_path / "new").touch()
        (tmp_path / "new").replace(tmp_path / "socket")
        runtime._call = AsyncMock(return_value=cri.StatusResponse(info={"config": config}))
        assert [await runtime._has_shared_shims() for _ in range(3)] == [bool(config)] * 3
        assert runtime._call.call_count == 1
    await runtime.close()
