"""The record of a CA rotation, and a server's files in each phase."""

from datetime import UTC, datetime

import pytest

from moorings_core.base.pki import ca_rotation, file_set
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.base.pki.jwt_keys import InvalidToken, TokenSigner
from moorings_core.base.pki.kubeconfig import embedded_certificate
from moorings_core.base.pki.renewal import is_issued_by
from moorings_core.clusters.keys.ca_rotation_follower import files_for
from moorings_core.clusters.keys.certificates import prepare_pki
from moorings_core.kubernetes.kubelet.token_manager import TokenManager
from moorings_core.ports.cluster import ClusterConfig

NOW = datetime.now(UTC)


@pytest.fixture
def pki(tmp_path):
    prepare_pki(tmp_path, ClusterConfig(), "192.0.2.1")
    Authority.load_or_create(tmp_path / "front-proxy", "front-proxy")
    TokenSigner.load_or_create(tmp_path / "sa.key", "us")
    return tmp_path


def phases(pki, serial=1):
    found = [ca_rotation.begin(pki, serial, NOW)]
    while len(found) < 4:
        found.append(found[-1].next(NOW))
    return found


def of_new_ca(pki, rotation):
    shown = {name: (pki / name).read_bytes() for name in ("server.crt", "agent-client.crt")}
    shown["admin"] = embedded_certificate((pki / "admin.kubeconfig").read_bytes())
    return sorted(name for name, pem in shown.items() if is_issued_by(rotation.new.ca.encode(), pem))


def test_nothing_shows_a_new_certificate_before_its_phase_and_no_old_key_is_left(pki):
    other, old_keys = Authority.create("of the users").cert_pem, [(pki / name).read_text() for name in ("ca.key", "sa.key")]
    (pki / "ca.crt").write_bytes((pki / "ca.crt").read_bytes() + other)
    shown = []
    for rotation in phases(pki):
        file_set.replace(pki, files_for(rotation, pki, NOW))
        shown.append(of_new_ca(pki, rotation))
    everything = ["admin", "agent-client.crt", "server.crt"]
    assert shown == [[], ["admin"], everything, everything]
    assert (pki / "ca.crt").read_bytes() == rotation.new.ca.encode() + other
    assert not [file for file in pki.rglob("*.*") for key in old_keys if key.splitlines()[1] in file.read_text()]


def test_tokens_hold_from_the_phase_before_until_the_last(pki):
    tokens, accepted = [], []
    for rotation in phases(pki):
        signer = TokenSigner(files_for(rotation, pki, NOW)["sa.key"], "us")
        tokens.append(signer.sign({"sub": "me", "exp": datetime.now(UTC).timestamp() + 600}))
        accepted.append([is_valid(signer, token) for token in tokens])
    assert accepted == [[True], [True, True], [True, True, True], [False, True, True, True]]


def is_valid(signer, token):
    try:
        return signer.verify(token)["sub"] == "me"
    except InvalidToken:
        return False


def test_a_certificate_of_another_ca_is_left_alone(pki):
    Authority.create("public").issue("api", hosts=["api.example"]).write(pki, "server")
    assert {"server.crt", "agent-client.crt"} & files_for(phases(pki)[-1], pki, NOW).keys() == {"agent-client.crt"}


def test_who_may_write_secrets_can_neither_forge_nor_replay_a_record(pki):
    ours, theirs = (Keyring.load_or_create(pki / name) for name in ("encryption.json", "theirs.json"))
    trust, sign, *_ = phases(pki)
    assert ca_rotation.newer(ca_rotation.seal(sign, ours), trust, ours) == sign
    replayed = ca_rotation.seal(trust, ours)
    replayed["data"]["serial"] = ca_rotation.seal(sign.next(NOW), ours)["data"]["serial"]
    assert ca_rotation.newer(replayed, sign, ours) is None
    forged = ca_rotation.seal(sign, theirs)
    forged["data"]["key"] = replayed["data"]["key"]
    with pytest.raises(ca_rotation.BadRecord, match="is not encrypted by a key of"):
        ca_rotation.newer(forged, trust, ours)


async def test_the_tokens_of_pods_are_requested_again():
    class Api:
        issued = 0

        async def create(self, *_, **__):
            self.issued += 1
            return {"status": {"token": str(self.issued), "expirationTimestamp": "2999-01-01T00:00:00Z"}}

    tokens, pod = TokenManager(Api()), {"metadata": {"name": "a", "namespace": "b", "uid": "c"}, "spec": {}}
    before = [(await tokens.get(pod)).text for _ in range(2)]
    TokenManager.expire_all()
    assert [*before, (await tokens.get(pod)).text] == ["1", "1", "2"]
