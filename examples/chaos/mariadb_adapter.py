"""An adapter for `archipel chaos` that talks to the MariaDB server on the port in its argument."""

from __future__ import annotations

import sys

import pymysql  # type: ignore[import-untyped]
from adapter import Body, NotDoneError, serve

READ = "select value from test.registers where name = %(key)s"
WRITE = "insert into test.registers values (%(key)s, %(value)s) on duplicate key update value = %(value)s"


def handle(request: Body) -> Body:
    try:
        connection = pymysql.connect(
            host="127.0.0.1", port=int(sys.argv[1]), user="root", autocommit=True, connect_timeout=2, ssl_disabled=True
        )
    except pymysql.Error as error:
        raise NotDoneError(error) from error
    with connection, connection.cursor() as cursor:
        if request["type"] == "write":
            cursor.execute(WRITE, request)
            return {}
        cursor.execute(READ, request)
        row = cursor.fetchone()
        return {"value": row[0] if row else None}


serve(handle)
