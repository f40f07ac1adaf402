import pytest

from moorings_core.base.bounded_cache import LONG_KEY_TEXT, BoundedCache, memoize


def test_the_entry_written_longest_ago_is_evicted():
    cache = BoundedCache(2)
    for key in "abac":
        cache[key] = key.upper()
    assert dict(cache) == {"a": "A", "c": "C"}


def test_long_keys_evict_others():
    cache = BoundedCache(5, long_keys=True)
    for number in range(3):
        cache[number, (bytes(LONG_KEY_TEXT // 3),)] = number
    assert list(cache.values()) == [1, 2]


def test_a_key_with_many_short_strings_is_stored_and_one_with_a_long_string_is_not():
    cache = BoundedCache(5)
    cache["user", ("group",) * 1000] = 1
    cache["user", ("g" * 1000,)] = 2
    assert list(cache.values()) == [1]


@pytest.mark.parametrize("remove", [BoundedCache.clear, BoundedCache.popitem])
def test_removed_keys_free_their_room(remove):
    cache = BoundedCache(5, long_keys=True)
    cache["a" * LONG_KEY_TEXT] = 1
    remove(cache)
    cache["b" * LONG_KEY_TEXT] = 2
    assert cache.get("b" * LONG_KEY_TEXT) == 2


def test_a_function_runs_once_for_equal_arguments_unless_they_are_too_long():
    calls = []

    @memoize(5)
    def record(text, *, flag=False):
        calls.append((len(text), flag))

    for _ in range(2):
        record("a")
        record("a", flag=True)
        record("a" * 2000)
    assert calls == [(1, False), (1, True), (2000, False), (2000, False)]
