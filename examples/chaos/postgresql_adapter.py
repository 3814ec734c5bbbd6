"""An adapter for `archipel chaos` that talks to the PostgreSQL server on the port in its argument."""

from __future__ import annotations

import sys
from queue import Empty, LifoQueue

import psycopg
from adapter import Body, NotDoneError, serve

ADDRESS = f"host=127.0.0.1 port={sys.argv[1]} user=postgres sslmode=disable gssencmode=disable connect_timeout=2"
READ = "select value from registers where key = %(key)s"
WRITE = "insert into registers values (%(key)s, %(value)s) on conflict (key) do update set value = excluded.value"

idle: LifoQueue[psycopg.Connection] = LifoQueue()


def connect() -> psycopg.Connection:
    try:
        return idle.get_nowait()
    except Empty:
        pass
    try:
        return psycopg.connect(ADDRESS, autocommit=True)
    except psycopg.OperationalError as error:
        raise NotDoneError(error) from error


def handle(request: Body) -> Body:
    connection = connect()
    try:
        if request["type"] == "write":
            connection.execute(WRITE, request)
            return {}
        row = connection.execute(READ, request).fetchone()
        return {"value": row[0] if row else None}
    except psycopg.errors.ReadOnlySqlTransaction as error:
        raise NotDoneError(error) from error
    finally:
        if not connection.closed:
            idle.put(connection)


serve(handle)
