<?php
// phpredis: moves to the next node when a command fails.
$nodes = [6401, 6402, 6403];

function ask(callable $command) {
    global $nodes;
    static $node = null;
    for ($left = count($nodes);; $left--) {
        try {
            if (!$node) {
                $new = new Redis();
                $new->connect('127.0.0.1', $nodes[0], 1.0, null, 0, 5.0); // Seconds to connect, and to wait.
                if (!$new->rawCommand('KV.READY', 0)) throw new RedisException('the node is not ready');
                $node = $new;
            }
            return $command($node);
        } catch (RedisException $error) {
            $node = null;
            $nodes[] = array_shift($nodes);
            if ($left == 1) throw $error;
        }
    }
}

ask(fn($node) => $node->set('greeting', 'hello'));
