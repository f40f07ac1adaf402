"""An acknowledged commit stays, unless synchronous_commit is off: postgresql.org/docs/current/wal-async-commit.html."""

import os

import psycopg

from moorings_labs.explore import Set, eventually, setup, workload

TIMEOUTS = "connect_timeout=2 tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1"
SERVER = f"host=db user=app dbname=postgres sslmode=disable {TIMEOUTS}"
OPTIONS = f"-c synchronous_commit={'on' if os.environ.get('SAFE') else 'off'}"
numbers = Set()


def connect(options=OPTIONS):
    return psycopg.connect(SERVER, options=options, autocommit=True)


@setup(inside="client")
def create_the_table(lab):
    with connect(options="") as database:
        database.execute("create table if not exists numbers (n int)")


@workload(clients=3, inside="client")
def insert(lab):
    with connect() as database, numbers.add() as call:
        database.execute("insert into numbers values (%s)", [call.value])


@eventually(inside="client")
def every_acknowledged_commit_is_there(lab):
    with connect() as database:
        numbers.check(number for (number,) in database.execute("select n from numbers"))
