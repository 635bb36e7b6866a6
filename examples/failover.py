"""redis-py: a client that moves to another node when its node fails. Libraries that are given this client do the same."""
import random

import redis  # type: ignore[import]

NODES = [("127.0.0.1", 6401), ("127.0.0.1", 6402), ("127.0.0.1", 6403)]


def check(connection: redis.Connection) -> None:
    """Fails if the node is starting, is drained, or is cut off from the owners of db 0."""
    connection.on_connect()
    connection.send_command("KV.READY", 0)
    connection.read_response()


class AnyNode(redis.Connection):  # type: ignore[misc]
    def connect(self) -> None:
        for self.host, self.port in random.sample(NODES, len(NODES)):
            try:
                super().connect()
                return
            except redis.RedisError as error:
                last_error = error
        raise last_error


client = redis.Redis(connection_pool=redis.ConnectionPool(
    connection_class=AnyNode, redis_connect_func=check, socket_timeout=5,
    retry_on_error=[redis.ConnectionError, redis.TimeoutError]))
client.set("greeting", "hello")
