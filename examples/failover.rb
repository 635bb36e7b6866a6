# redis-rb: the nodes are its Sentinels.
require "redis"

sentinels = [6401, 6402, 6403].map { |port| { host: "127.0.0.1", port: port } }
client = Redis.new(url: "redis://mymaster", sentinels: sentinels, reconnect_attempts: 20, reconnect_delay: 0.1)
client.set("greeting", "hello")
