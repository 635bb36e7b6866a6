"""The readings of a sensor in the bucket `default`. Each reading is a key, and the hash tag keeps a sensor's keys in order.

usage: time_series.py [PORT [SENSOR [VALUE ...]]]
"""
import sys
import time
from collections.abc import Iterator

import redis  # type: ignore[import]

RETENTION_S = 7 * 24 * 3600


def prefix_of(sensor: str) -> str:
    return f"{{sensor:{sensor}}}:"


def key_of(sensor: str, time_ns: int) -> str:
    """Keys are sorted as bytes, so all times have the same number of digits."""
    return f"{prefix_of(sensor)}{time_ns:020}"


def record(client: redis.Redis, sensor: str, value: float) -> None:
    client.set(key_of(sensor, time.time_ns()), value, ex=RETENTION_S)


def readings(client: redis.Redis, sensor: str, *options: str) -> Iterator[float]:
    """Follows the cursor, because a page can be short although more keys follow."""
    cursor = "0"
    while True:
        cursor, page = client.execute_command("KV.RANGE", prefix_of(sensor), *options, "CURSOR", cursor)
        yield from map(float, page[1::2])
        if cursor == "0":
            return


def latest(client: redis.Redis, sensor: str, count: int) -> list[float]:
    return [value for _, value in zip(range(count), readings(client, sensor, "REV", "LIMIT", str(count)))]


def since(client: redis.Redis, sensor: str, time_ns: int) -> list[float]:
    return list(readings(client, sensor, "FROM", key_of(sensor, time_ns)))


def main(port: str = "6401", sensor: str = "7", *values: str) -> None:
    client = redis.Redis(port=int(port), db=0, decode_responses=True)
    for value in values:
        record(client, sensor, float(value))
    print("latest:", *latest(client, sensor, 3))
    hour = since(client, sensor, time.time_ns() - 3600 * 10**9)
    print(f"last hour: {len(hour)} readings, mean {sum(hour) / max(len(hour), 1):.1f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
