"""What the shop promises, whatever happens to it: moorings explore -f cluster.yaml --check checks.py"""

from concurrent.futures import ThreadPoolExecutor, wait

import httpx

from moorings_labs.explore import always, eventually, workload

ANSWER_SECONDS = 15
# It keeps no connection, because a socket stays in the network in which it was opened.
http = httpx.Client(limits=httpx.Limits(max_keepalive_connections=0), trust_env=False, timeout=3)
acknowledged = set()


def stored_orders(lab):
    return lab.exec("app=db", "psql", "-Atc", "select key from orders", timeout=10).stdout.split()


@workload
def place_an_order(lab):
    key = f"order-{len(acknowledged)}"  # stays the same until the shop has acknowledged it
    with lab.inside("client"):
        http.post("http://shop/orders", headers={"Idempotency-Key": key}).raise_for_status()
    acknowledged.add(key)


@eventually
def every_acknowledged_order_is_there(lab):
    lost = acknowledged - set(stored_orders(lab))
    assert not lost, f"lost: {sorted(lost)}"


@eventually
def no_order_is_there_twice(lab):
    orders = stored_orders(lab)
    doubled = {key for key in orders if orders.count(key) > 1}
    assert not doubled, f"doubled: {sorted(doubled)}"


@always(timing=True)
def a_running_shop_answers_in_time(lab):
    """An error is an answer, too. No network fault touches the pod's loopback, so only the shop can be late."""
    with lab.inside("deploy/shop"), ThreadPoolExecutor() as pool:
        answer = pool.submit(http.get, "http://127.0.0.1:8080/orders", timeout=ANSWER_SECONDS)
        while wait([answer], timeout=1).not_done:
            http.get("http://127.0.0.1:8080/", timeout=1)  # raises if the shop is frozen, which is no finding
    assert not isinstance(answer.exception(), httpx.ReadTimeout), f"no answer in {ANSWER_SECONDS} s"
