"""An addition to the shop. Of its replicas, only the one that holds a lease writes to the ledger. Each new holder has a higher term."""

import socket
import time

import psycopg
from shop import query

ENTRIES_PER_RENEWAL = 4
TABLES = """
select pg_advisory_xact_lock(1);
create table if not exists lease as select '' as holder, 0 as term, now() as expiry;
create table if not exists ledger (position serial, term integer);
"""
TAKE_OR_RENEW = """
with me as (select %s::text as name), taken as (
    update lease set term = term + (holder <> name)::integer, holder = name, expiry = now() + interval '4 seconds'
    from me where holder = name or expiry < now() returning term
) select max(term) from taken
"""
WRITE = "insert into ledger (term) select term from lease where term = %s for share"


def take_a_turn():
    term = query(TAKE_OR_RENEW, socket.gethostname())
    for _ in range(ENTRIES_PER_RENEWAL):
        if term:
            query(WRITE, term)
        time.sleep(0.5)


def create_tables():
    while True:
        try:
            return query(TABLES)
        except psycopg.OperationalError:
            time.sleep(0.5)


create_tables()
while True:
    try:
        take_a_turn()
    except psycopg.OperationalError:
        time.sleep(0.5)
