"""What the master has acknowledged stays: moorings explore -f cluster.yaml --check checks.py"""

from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

from moorings_labs.explore import Set, eventually, leader, setup, workload

members = [(f"redis-{number}.redis", 26379) for number in range(3)]
sentinel = Sentinel(members, socket_timeout=1, socket_connect_timeout=1, retry=Retry(NoBackoff(), 0))
master = sentinel.master_for("main")
numbers = Set()


@setup(inside="client")
def a_failover_is_possible(lab):
    views = [each.sentinel_master("main") for each in sentinel.sentinels]
    return all(view["num-slaves"] == view["num-other-sentinels"] == 2 for view in views) and master.wait(2, 500) == 2


@leader("sts/redis", inside="client")
def current_master(lab):
    host, _ = sentinel.discover_master("main")
    return host


@workload(clients=2, inside="client")
def add(lab):
    with numbers.add() as call:
        master.sadd("numbers", call.value)


@eventually(within=30, inside="client")
def every_acknowledged_write_is_there(lab):
    numbers.check(map(int, sentinel.master_for("main").smembers("numbers")))
