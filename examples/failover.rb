# redis-rb: moves to the next node when a command fails.
require "redis"

NODES = [6401, 6402, 6403].map { |port| Redis.new(host: "127.0.0.1", port: port) }

def ask
  left = NODES.size
  begin
    yield NODES.first
  rescue Redis::BaseError
    NODES.rotate!
    retry if (left -= 1) > 0
    raise
  end
end

ask { |node| node.set("greeting", "hello") }
