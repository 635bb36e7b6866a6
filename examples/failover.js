// node-redis: tries the nodes in turn. Each client reconnects by itself when its node is back.
const {createClient} = require('redis');

const nodes = [6401, 6402, 6403].map(port =>
  createClient({url: `redis://127.0.0.1:${port}`, disableOfflineQueue: true}));
nodes.forEach(node => node.on('error', () => {})); // Each command reports the error too.
const connected = Promise.any(nodes.map(node => node.connect()));

async function ask(command) {
  await connected;
  let why;
  for (const node of nodes)
    try { return await command(node); } catch (error) { why = error; }
  throw why;
}

ask(node => node.set('greeting', 'hello'));
