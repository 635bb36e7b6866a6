"""Keeps a full-text index of the strings doc:* in SQLite, from the change feed of a strong bucket, and searches it.

usage: search_index.py PORT DB FILE [WORD]     Without a word, it follows the feed until it is stopped.
"""
import sqlite3
import sys
from typing import Any

import redis  # type: ignore[import]


def apply(crema: Any, index: sqlite3.Connection, item: list[Any]) -> None:
    if item[0] == "flush":
        index.execute("DELETE FROM docs")
        return
    kind, key = item[:2]
    index.execute("DELETE FROM docs WHERE key = ?", (key,))
    is_large_string = kind == "large" and crema.type(key) == "string"
    text = item[2] if kind == "string" else crema.get(key) if is_large_string else None
    if text is not None:
        index.execute("INSERT INTO docs VALUES (?, ?)", (key, text))


def follow(crema: Any, index: sqlite3.Connection, stops_at_end: bool) -> None:
    while True:
        (cursor,) = index.execute("SELECT cursor FROM place").fetchone()
        wait = [] if stops_at_end else ["BLOCK", 5000]
        try:
            cursor, items, state, *_ = crema.execute_command("KV.CHANGES", cursor, "MATCH", "doc:*", *wait)
        except redis.ResponseError as error:
            if not str(error).startswith("TOOOLD"):
                raise
            cursor, items, state = "0", [["flush"]], "more"
        with index:  # One transaction stores the changes and the cursor.
            for item in items:
                apply(crema, index, item)
            index.execute("UPDATE place SET cursor = ?", (cursor,))
        if stops_at_end and state == "end":
            return


def main(port: str, db: str, file: str, word: str = "") -> None:
    index = sqlite3.connect(file)
    index.executescript("""CREATE VIRTUAL TABLE IF NOT EXISTS docs USING fts5(key UNINDEXED, text);
                           CREATE TABLE IF NOT EXISTS place AS SELECT '0' AS cursor""")
    follow(redis.Redis(port=int(port), db=int(db), decode_responses=True), index, stops_at_end=bool(word))
    for (key,) in index.execute("SELECT key FROM docs WHERE docs MATCH ? ORDER BY key", (word,)):
        print(key)


if __name__ == "__main__":
    main(*sys.argv[1:])
