"""What pages of a list with a selector cost."""

from moorings_core.api.reads import ListOptions
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.store.memory import MemoryStore


async def test_pages_with_a_selector_are_full_and_do_not_read_the_whole_rest(api, monkeypatch):
    for number in range(90):
        await api.client.create(
            CONFIG_MAPS, {"metadata": {"namespace": "default", "name": f"c{number:02}", "labels": {"third": str(number % 3)}}}
        )
    read, original = [], MemoryStore.list

    async def counted(*arguments, **options):
        page = await original(*arguments, **options)
        read.extend(page.records)
        return page

    monkeypatch.setattr(MemoryStore, "list", counted)
    pages = [await api.core.reader.list(CONFIG_MAPS, ListOptions("default", labels="third=0", limit=2))]
    while token := pages[-1].continue_:
        pages.append(await api.core.reader.list(CONFIG_MAPS, ListOptions("default", labels="third=0", limit=2, continue_=token)))
    names = [[s.object["metadata"]["name"] for s in page.items] for page in pages]
    assert names == [[f"c{n:02}", f"c{n + 3:02}"] for n in range(0, 90, 6)]
    assert 0 < len(read) < 2 * 90
