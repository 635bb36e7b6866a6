// A default cluster client of node-redis, for test_cluster_clients.py: `PORT`. Answers each line of input with a round of commands.
const readline = require('readline');
const { createCluster } = require('redis');

async function main() {
  const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${process.argv[2]}` }] });
  client.on('error', () => {}); // It reports each closed connection.
  await client.connect();
  for await (const _ of readline.createInterface({ input: process.stdin })) {
    try {
      for (let number = 0; number < 12; ++number) {
        await client.incr(`js:${number}`);
        await client.multi().incr(`js:${number}`).exec();
      }
      console.log('ok');
    } catch (error) {
      console.log(String(error));
    }
  }
}

main();
