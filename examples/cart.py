"""A shopping cart in the bucket `carts`, which keeps siblings. It loses no item that two clients add at the same time.

usage: cart.py [PORT [USER [ITEM ...]]]
"""
import json
import sys

import redis  # type: ignore[import]


def read_cart(client: redis.Redis, user: str) -> tuple[str, set[str]]:
    """Returns the context of the read, and the union of all concurrent versions of the cart."""
    context, siblings = client.execute_command("KV.GET", f"cart:{user}")
    return context, {item for sibling in siblings for item in json.loads(sibling)}


def add_item(client: redis.Redis, user: str, item: str) -> None:
    """The write replaces the versions that were read. One that another client has written meanwhile stays as a sibling."""
    context, items = read_cart(client, user)
    client.execute_command("KV.PUT", f"cart:{user}", json.dumps(sorted(items | {item})), "CONTEXT", context)


def main(port: str = "6401", user: str = "ann", *items: str) -> None:
    client = redis.Redis(port=int(port), db=1, decode_responses=True)
    for item in items:
        add_item(client, user, item)
    print(f"{user} has:", ", ".join(sorted(read_cart(client, user)[1])))


if __name__ == "__main__":
    main(*sys.argv[1:])
