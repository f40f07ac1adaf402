"""lvm, nfs and encrypted volumes keep the contract of storage."""

import pytest

from tests.contracts.storage.test_drivers import SameForApplications

from .host import ENCRYPTED, MIB, SECRETS, THIN


class TestLvm(SameForApplications):
    backend = "lvm"
    size = 16 * MIB

    @pytest.fixture
    def parameters(self, host):
        host.make_group()
        return {"volumeGroup": host.group}


class TestThinEncryptedLvm(TestLvm):
    class_parameters = THIN | ENCRYPTED
    secrets = SECRETS


@pytest.mark.usefixtures("lvm_installed")
class TestEncryptedImage(SameForApplications):
    backend = "image"
    size = 16 * MIB
    class_parameters = ENCRYPTED
    secrets = SECRETS


class TestNfs(SameForApplications):
    backend = "nfs"
    size = 4 * MIB
    root_mode = 0o777
    full_error = 0

    @pytest.fixture
    def parameters(self, export):
        return {"server": "127.0.0.1", "path": "/"}
