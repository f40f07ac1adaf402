"""The look at other threads that `lab.inside` takes when a block begins."""

import gc
import threading
import weakref

import pytest

from moorings_labs.inside import threads


@pytest.fixture
def no_garbage_collection():
    gc.disable()
    yield
    gc.enable()


def test_a_thread_is_named_and_its_variables_end_with_it(no_garbage_collection):
    variables = []
    has_begun = threading.Event()
    may_end = threading.Event()

    def work():
        message = memoryview(b"report")
        variables.append(weakref.ref(message))
        has_begun.set()
        may_end.wait(30)

    thread = threading.Thread(target=work, name="client")
    thread.start()
    assert has_begun.wait(30)
    names = threads.outsiders()
    may_end.set()
    thread.join()
    assert "client" in names
    assert variables[0]() is None
