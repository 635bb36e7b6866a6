// ioredis: the nodes are its Sentinels.
const Redis = require('ioredis');

const sentinels = [6401, 6402, 6403].map(port => ({host: '127.0.0.1', port}));
const client = new Redis({sentinels, name: 'mymaster', failoverDetector: true, sentinelCommandTimeout: 5000});
client.on('error', () => {}); // A command that fails reports the error too.

client.set('greeting', 'hello');
