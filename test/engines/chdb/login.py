"""Tries logins on ClickHouse's embedded engine, which has no port.

Takes a configuration file and its tcp_port, and reads a JSON list of [username, password]. For each pair, prints the
session's user or null. A dictionary whose source is the local server authenticates in the same way as a client.
"""

import json
import sys

import chdb

connection = chdb.connect(f":memory:?config-file={sys.argv[1]}")


def login(username, password):
    connection.query(f"""
        CREATE OR REPLACE DICTIONARY login (id UInt64, name String) PRIMARY KEY id
        SOURCE(CLICKHOUSE(
            HOST '127.0.0.1' PORT {sys.argv[2]} USER '{username}' PASSWORD '{password}'
            QUERY 'SELECT 1 AS id, currentUser() AS name'))
        LAYOUT(FLAT()) LIFETIME(0)""")
    try:
        return str(connection.query("SELECT dictGet('login', 'name', 1)", "TSV")).strip()
    except RuntimeError as error:
        if "AUTHENTICATION_FAILED" not in str(error):
            raise
        return None


print(json.dumps([login(*pair) for pair in json.load(sys.stdin)]))
