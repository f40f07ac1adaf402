"""API machinery for client-go, over HTTPS: versions, watches that end with 410, streaming lists, pages, response formats, caching."""

from __future__ import annotations

import asyncio
import json

from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base import patience
from moorings_core.base.scheme import protobuf_decoding

from .raw_client import JSON, Client

MAPS = "/api/v1/namespaces/default/configmaps"
PROTOBUF = "application/vnd.kubernetes.protobuf"
AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"


def config(name, **data):
    return {"metadata": {"name": name}, "data": data}


async def events(ask, path, count):
    """The first events of a watch."""
    found = []
    async with patience.timeout(20), ask.open("GET", path) as answer:
        assert answer.status == 200
        async for line in answer.content:
            if line.strip():
                found.append(json.loads(line))
            if len(found) == count:
                return found
    return found


async def test_after_a_restart_old_watches_list_again_and_versions_continue(api):
    async with Client(api) as ask:
        made = (await ask("POST", MAPS, config("a")))[1]
    await api.kill()
    await api.start()
    async with Client(api) as ask:
        (event,) = await events(ask, f"{MAPS}?watch=true&resourceVersion=1", 1)
        assert (event["type"], event["object"]["code"], event["object"]["reason"]) == ("ERROR", 410, "Expired")
        later = (await ask("POST", MAPS, config("b")))[1]
        assert int(later["metadata"]["resourceVersion"]) > int(made["metadata"]["resourceVersion"])
        newest = (await ask("GET", MAPS))[1]["metadata"]["resourceVersion"]
        watching = asyncio.create_task(events(ask, f"{MAPS}?watch=true&resourceVersion={newest}", 2))
        await ask("DELETE", f"{MAPS}/a")
        await ask("POST", MAPS, config("c"))
        assert [(e["type"], e["object"]["metadata"]["name"]) for e in await watching] == [("DELETED", "a"), ("ADDED", "c")]


async def test_a_streaming_list_ends_with_its_bookmark_and_continues_as_a_watch(api):
    query = "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    async with Client(api) as ask:
        await ask("POST", MAPS, config("a"))
        async with patience.timeout(20), ask.open("GET", f"{MAPS}?{query}") as answer:
            added, end = [json.loads(await anext(_first(answer.content))) for _ in range(2)]
            assert (added["type"], end["type"]) == ("ADDED", "BOOKMARK")
            assert end["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}
            await ask("PUT", f"{MAPS}/a", config("a", x="1"))
            assert json.loads(await anext(_first(answer.content)))["type"] == "MODIFIED"


async def test_a_selector_of_thousands_of_terms_works(api):
    terms = "odd,a!=b," + ",".join(f"!x{number}" for number in range(2000))
    async with Client(api) as ask:
        for name, labels in (("a", {"odd": "1"}), ("b", {"odd": "1", "x1999": ""}), ("c", {})):
            await ask("POST", MAPS, {"metadata": {"name": name, "labels": labels}})
        assert [item["metadata"]["name"] for item in (await ask("GET", f"{MAPS}?labelSelector={terms}"))[1]["items"]] == ["a"]
        seen = await events(ask, f"{MAPS}?watch=true&timeoutSeconds=1&resourceVersion=0&labelSelector={terms}", 100)
        assert [event["object"]["metadata"]["name"] for event in seen] == ["a"]
        assert (await ask("GET", f"{MAPS}?labelSelector={terms},a+in+("))[0] == 400


async def test_a_watch_ends_after_its_timeout(api):
    async with Client(api) as ask:
        assert await events(ask, f"{MAPS}?watch=true&timeoutSeconds=1&resourceVersion=0", 100) == []


async def test_a_future_resource_version_gets_a_retryable_error(api):
    async with Client(api) as ask:
        code, answer = await ask("GET", f"{MAPS}?resourceVersion=999999")
        assert (code, answer["details"]["retryAfterSeconds"]) == (504, 1)
        assert answer["details"]["causes"][0]["reason"] == "ResourceVersionTooLarge"


async def test_a_list_is_paged_by_its_token(api):
    async with Client(api) as ask:
        for number in range(5):
            await ask("POST", MAPS, config(f"c{number}"))
        seen, token = [], ""
        while True:
            page = (await ask("GET", f"{MAPS}?limit=2&continue={token}"))[1]
            seen.append([i["metadata"]["name"] for i in page["items"]])
            token = page["metadata"].get("continue", "")
            if not token:
                break
        assert seen == [["c0", "c1"], ["c2", "c3"], ["c4"]]


async def test_delete_collection_deletes_what_a_list_with_its_options_returns(api):
    async with Client(api) as ask:
        for number in range(5):
            made = config(f"c{number}")
            made["metadata"]["labels"] = {"odd": str(number % 2)}
            await ask("POST", MAPS, made)

        async def deleted(query):
            return [item["metadata"]["name"] for item in (await ask("DELETE", f"{MAPS}?{query}"))[1]["items"]]

        assert await deleted("labelSelector=odd=1") == ["c1", "c3"]
        assert await deleted("dryRun=All") == ["c0", "c2", "c4"]
        assert await deleted("limit=1") == ["c0"]
        assert [item["metadata"]["name"] for item in (await ask("GET", MAPS))[1]["items"]] == ["c2", "c4"]
        assert (await ask("DELETE", MAPS, {"kind": "ConfigMap", "apiVersion": "v1"}))[0] == 400
        assert await deleted("") == ["c2", "c4"]


async def test_responses_have_the_requested_format(api):
    async with Client(api) as ask:
        await ask("POST", MAPS, config("a", secret="x"))
        table = (await ask("GET", MAPS, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io,application/json"}))[1]
        assert (table["kind"], [r["cells"][:2] for r in table["rows"]]) == ("Table", [["a", 1]])
        assert table["rows"][0]["object"]["kind"] == "PartialObjectMetadata"
        only = {"Accept": "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"}
        listed = (await ask("GET", MAPS, headers=only))[1]
        assert listed["kind"] == "PartialObjectMetadataList"
        assert "data" not in listed["items"][0]
        as_table = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
        async with ask.open("GET", f"{MAPS}?watch=true&resourceVersion=0", headers=as_table) as answer:
            event = json.loads(await anext(_first(answer.content)))
        assert (event["type"], event["object"]["kind"]) == ("ADDED", "Table")


async def test_clients_that_accept_only_protobuf_get_it(api):
    only = {"Accept": PROTOBUF, **JSON}
    async with Client(api) as ask:
        async with ask.open("POST", MAPS, json.dumps(config("a", x="1")), only) as answer:
            assert (answer.status, answer.headers["Content-Type"]) == (201, PROTOBUF)
            made = protobuf_decoding.decode(await answer.read())
        assert made == (await ask("GET", f"{MAPS}/a"))[1]
        async with ask.open("GET", MAPS, headers=only) as answer:
            assert protobuf_decoding.decode(await answer.read())["items"] == (await ask("GET", MAPS))[1]["items"]
        async with ask.open("GET", f"{MAPS}/none", headers=only) as answer:
            assert (answer.status, protobuf_decoding.decode(await answer.read())["reason"]) == (404, "NotFound")
        async with ask.open("GET", MAPS, headers={"Accept": f"{PROTOBUF};as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"}) as answer:
            assert protobuf_decoding.decode(await answer.read())["kind"] == "PartialObjectMetadataList"
        async with ask.open("GET", MAPS, headers={"Accept": f"{PROTOBUF}, application/json"}) as answer:
            assert answer.headers["Content-Type"] == "application/json"


async def test_protobuf_watch_events_are_length_delimited(api):
    async with Client(api) as ask:
        made = (await ask("POST", MAPS, config("a", x="1")))[1]
        async with patience.timeout(20), ask.open("GET", f"{MAPS}?watch=true&resourceVersion=0", headers={"Accept": PROTOBUF}) as answer:
            assert answer.headers["Content-Type"] == f"{PROTOBUF};stream=watch"
            event = await answer.content.readexactly(int.from_bytes(await answer.content.readexactly(4)))
    assert event.startswith(b"\n\x05ADDED\x12")
    assert protobuf_decoding.decode(event[event.index(protobuf_decoding.MAGIC) :]) == made


async def test_long_responses_are_compressed_if_accepted(api):
    async with Client(api) as ask:
        for number in range(5):
            await ask("POST", MAPS, config(f"c{number}", long="x" * 30_000))
        for wanted, given in (("gzip, deflate", "gzip"), ("identity", None)):
            async with ask.open("GET", MAPS, headers={"Accept-Encoding": wanted}) as answer:
                assert answer.headers.get("Content-Encoding") == given
                assert len((await answer.json())["items"]) == 5
                assert (int(answer.headers["Content-Length"]) < 10_000) == (given is not None)
        async with ask.open("GET", f"{MAPS}/c0", headers={"Accept-Encoding": "gzip"}) as answer:
            assert "Content-Encoding" not in answer.headers


async def test_metrics_have_upstream_s_stable_names(api):
    """All that upstream calls stable."""
    async with Client(api) as ask:
        await ask("POST", MAPS, config("a"))
        await ask("GET", MAPS)
        await ask("GET", "/readyz")
        await ask("GET", "/api/v1/endpoints")
        async with ask.open("GET", f"{MAPS}?watch=true&resourceVersion=0") as answer:
            await anext(_first(answer.content))
            text = (await ask("GET", "/metrics"))[1]
        checks = (await ask("GET", "/metrics/slis"))[1]
    samples = {(s.name, s.labels.get("resource", "")): s.value for f in text_string_to_metric_families(text) for s in f.samples}
    assert samples["apiserver_storage_objects", "configmaps"] == samples["apiserver_resource_objects", "configmaps"] >= 1
    assert samples["apiserver_longrunning_requests", "configmaps"] == 1
    assert samples["apiserver_response_sizes_count", "configmaps"] == 1
    assert samples["apiserver_requested_deprecated_apis", "endpoints"] == 1
    names = {name for name, _ in samples}
    assert names >= {
        "apiserver_admission_controller_admission_duration_seconds_bucket",
        "apiserver_request_total",
        "apiserver_request_duration_seconds_bucket",
        "apiserver_current_inflight_requests",
        "apiserver_admission_step_admission_duration_seconds_bucket",
        "apiserver_flowcontrol_current_executing_requests",
        "kubernetes_build_info",
        "process_start_time_seconds",
    }
    assert 'kubernetes_healthcheck{name="ping",type="readyz"} 1.0' in checks
    assert 'kubernetes_healthchecks_total{name="ping",status="success",type="readyz"} 1.0' in checks


async def _first(lines):
    async for line in lines:
        if line.strip():
            yield line
            return


async def test_discovery_is_cached_by_etag(api):
    async with Client(api) as ask:
        async with ask.open("GET", "/apis", headers={"Accept": AGGREGATED}) as answer:
            assert answer.headers["Content-Type"] == AGGREGATED
            groups, tag = await answer.json(content_type=None), answer.headers["ETag"]
        assert "apps" in {g["metadata"]["name"] for g in groups["items"]}
        async with ask.open("GET", "/apis", headers={"Accept": AGGREGATED, "If-None-Match": tag}) as answer:
            assert answer.status == 304
        legacy = (await ask("GET", "/apis"))[1]
        assert legacy["kind"] == "APIGroupList"
        resources = {r["name"] for r in (await ask("GET", "/api/v1"))[1]["resources"]}
        assert {"pods", "pods/eviction", "pods/status", "nodes"} <= resources


async def test_warnings_come_as_headers(api):
    async with Client(api) as ask, ask.open("POST", MAPS, json.dumps({**config("a"), "dat": 1}), JSON) as answer:
        assert answer.status == 201
        assert answer.headers["Warning"] == '299 - "unknown field \\"dat\\""'


async def test_64_concurrent_json_patches_are_all_applied(api):
    async with Client(api) as ask:
        await ask("POST", MAPS, config("a", base="x"))
        patch = {"Content-Type": "application/json-patch+json"}
        asked = (ask("PATCH", f"{MAPS}/a", [{"op": "add", "path": f"/data/k{n}", "value": "v"}], patch) for n in range(64))
        assert {code for code, _ in await asyncio.gather(*asked)} == {200}
        assert len((await ask("GET", f"{MAPS}/a"))[1]["data"]) == 65
