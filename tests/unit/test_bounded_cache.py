import pytest

from moorings_core.bounded_cache import BoundedCache, memoize


def test_the_entry_written_longest_ago_is_evicted():
    cache = BoundedCache(2)
    for key in "abac":
        cache[key] = key.upper()
    assert dict(cache) == {"a": "A", "c": "C"}


def test_long_keys_evict_others_and_a_key_above_the_limit_is_not_stored():
    cache = BoundedCache(5, key_text=1000)
    for number in range(3):
        cache[number, (b"x" * 400,)] = number
    cache["x" * 1001] = 3
    assert list(cache.values()) == [1, 2]


@pytest.mark.parametrize("remove", [BoundedCache.clear, BoundedCache.popitem])
def test_removed_keys_free_their_room(remove):
    cache = BoundedCache(5, key_text=1000)
    cache["a" * 900] = 1
    remove(cache)
    cache["b" * 900] = 2
    assert cache.get("b" * 900) == 2


def test_a_function_runs_once_for_equal_arguments_unless_they_are_too_long():
    calls = []

    @memoize(5, key_text=1000)
    def record(text, *, flag=False):
        calls.append((len(text), flag))

    for _ in range(2):
        record("a")
        record("a", flag=True)
        record("a" * 2000)
    assert calls == [(1, False), (1, True), (2000, False), (2000, False)]
