"""A cart, a counter and a leaderboard with redis-py, for test_convergent.py: `HOST PORT DB STEP`. Prints what it then reads."""

import json
import sys

import redis


def main():
    host, port, db, step = sys.argv[1:]
    client = redis.Redis(host, int(port), int(db), decode_responses=True)
    if step == "before":
        client.hset("cart", mapping={"milk": 1, "tea": 1, "rice": 1})
        client.sadd("tags", "sale", "old")
        client.zadd("board", {"ann": 10, "bob": 10})
        client.incrby("stock", 10)
    if step == "left":
        client.pipeline().hdel("cart", "tea", "rice").hincrby("cart", "milk", 2).execute()
        client.srem("tags", "sale", "old")
        client.delete("stock")
    if step == "right":
        client.pipeline().hset("cart", "tea", 5).hincrby("cart", "milk", 4).expire("cart", 1000).execute()
        client.sadd("tags", "sale", "new")
        client.zadd("board", {"cem": 20})
        client.incr("stock")
    if step in ("left", "right"):
        client.pfadd("visitors", step, "both")
        for _ in range(20):
            client.incr("visits")
            client.zincrby("board", 0.5, "ann")
    print(json.dumps({"cart": client.hgetall("cart"), "expires": client.ttl("cart") > 0, "tags": sorted(client.smembers("tags")),
                      "board": client.zrevrange("board", 0, -1, withscores=True), "visits": client.get("visits"),
                      "stock": client.get("stock"), "visitors": client.pfcount("visitors")}))


if __name__ == "__main__":
    main()
