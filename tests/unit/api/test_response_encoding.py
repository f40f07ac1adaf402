"""Response encoding: indented JSON, YAML."""

import pytest

from moorings_core.base.http.message import Request, Response
from moorings_core.base.scheme.kinds import built_in
from moorings_core.kubernetes.api.encoding.response_encoding import ResponseEncoder

MAPS = "/api/v1/configmaps"
PLAIN, LINES = b'{"a":[1],"b":"x"}', b'{\n  "a": [\n    1\n  ],\n  "b": "x"\n}'


@pytest.mark.parametrize(
    ("target", "headers", "body"),
    [
        (MAPS, {}, PLAIN),
        (f"{MAPS}?pretty=true", {}, LINES),
        (MAPS, {"user-agent": "curl/8.0"}, LINES),
        (f"{MAPS}?pretty=0", {"user-agent": "curl/8.0"}, PLAIN),
        ("/apis", {"user-agent": "Mozilla/5.0 (X)"}, LINES),
        ("/openapi/v2", {"user-agent": "curl/8.0"}, PLAIN),
        ("/api/v1/namespaces/d/services/s/proxy/x?pretty=true", {}, PLAIN),
        ("/apis/of.others/v1/things", {"user-agent": "curl/8.0"}, PLAIN),
        (MAPS, {"accept": "application/yaml"}, b"a:\n- 1\nb: x\n"),
    ],
)
async def test_response_format_follows_the_accept_header(target, headers, body):
    async def handler(request):
        assert "yaml" not in request.headers.get("accept", "")
        return Response(200, PLAIN, {"Content-Type": "application/json"})

    answered = await ResponseEncoder(handler, built_in())(Request("GET", target, dict(headers), b"", {}))
    assert answered.body == body
    assert answered.headers["Content-Type"] == headers.get("accept", "application/json")
