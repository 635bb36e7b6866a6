"""redis-py: the nodes are its Sentinels. Libraries that are given this client fail over with it."""
import redis  # type: ignore[import]
from redis.backoff import ConstantBackoff  # type: ignore[import]
from redis.retry import Retry  # type: ignore[import]

nodes = redis.Sentinel([("127.0.0.1", 6401), ("127.0.0.1", 6402), ("127.0.0.1", 6403)], socket_timeout=5)
client = nodes.master_for("mymaster", retry=Retry(ConstantBackoff(0.2), 50), retry_on_error=[redis.ConnectionError, redis.TimeoutError])
client.set("greeting", "hello")
