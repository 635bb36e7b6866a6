// node web_load.js SETTINGS: the requests of a web application, whose processes each share one ioredis connection among
// all of their requests. SETTINGS is JSON with ports, requests, in_flight, keys, value_bytes and replicas.
//
// A request passes a rate limiter, renews its session in MULTI, and reads some cached pages, which it stores after a miss.
// One in twenty then changes a page: it deletes the page and publishes its name.
const Redis = require("ioredis");

const settings = JSON.parse(process.argv[2]);
const PROCESSES = 3, USERS = 1000, PAGES_PER_REQUEST = 4, CHANGE_EVERY = 20, CHANNEL = "invalidations";
const LIMITER = `
  local count = redis.call('INCR', KEYS[1])
  if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
  return count`;
const page = "x".repeat(settings.value_bytes);
const latencies = [];
let begun = 0, misses = 0, published = 0, received = 0;
let onMessage = () => {};

function check(holds, what) {
  if (!holds) throw new Error(what);
}

// Zipf's law with an exponent of 1: of 10,000 pages, the first ten get a quarter of the reads.
function popularPage() {
  return `page:${Math.floor((settings.keys + 1) ** Math.random())}`;
}

class AppProcess {
  constructor(port) {
    const options = {host: "127.0.0.1", port, retryStrategy: null};
    this.redis = new Redis({...options, enableAutoPipelining: true});
    this.redis.defineCommand("limit", {numberOfKeys: 1, lua: LIMITER});
    this.subscriber = new Redis(options);
    this.subscriber.on("message", () => onMessage(++received));
    this.nextWait = null;
    this.lastWait = Promise.resolve();
  }

  // WAIT holds up its connection. So one runs at a time, for all requests whose writes were answered before it was sent.
  replicated() {
    if (settings.replicas === 0) return null;
    return this.nextWait ??= this.lastWait = this.lastWait.then(async () => {
      this.nextWait = null;
      check(await this.redis.wait(settings.replicas, 0) >= settings.replicas, "WAIT has found too few replicas");
    });
  }

  async renewSession(user) {
    const key = `session:${user}`;
    const replies = await this.redis.multi().hincrby(key, "views", 1).hset(key, "seen", Date.now()).expire(key, 1800).exec();
    check(replies.every(([error]) => !error) && replies[0][1] >= 1 && replies[2][1] === 1, `EXEC has replied ${replies}`);
  }

  async read(key) {
    const cached = await this.redis.get(key);
    check(cached === null || cached === page, `${key} has another value`);
    if (cached === null) {
      ++misses;
      await this.redis.set(key, page, "EX", 300);
    }
  }

  async serve(number) {
    const user = Math.floor(Math.random() * USERS);
    check(await this.redis.limit(`limit:${user}`, 1000) >= 1, "the limiter has not counted");
    await Promise.all([this.renewSession(user), ...Array.from({length: PAGES_PER_REQUEST}, () => this.read(popularPage()))]);
    if (number % CHANGE_EVERY === 0) {
      const key = popularPage();
      ++published;
      await Promise.all([this.redis.del(key), this.redis.publish(CHANNEL, key)]);
    }
    await this.replicated();
  }

  async work() {
    while (begun < settings.requests) {
      const start = performance.now();
      await this.serve(++begun);
      latencies.push(performance.now() - start);
    }
  }
}

function allInvalidations() {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`${received} of ${PROCESSES * published} invalidations have arrived`)), 10_000).unref();
    onMessage = count => count === PROCESSES * published && resolve();
    onMessage(received);
  });
}

async function main() {
  const processes = Array.from({length: PROCESSES}, (_, i) => new AppProcess(settings.ports[i % settings.ports.length]));
  await Promise.all(processes.flatMap(x => [x.redis.ping(), x.subscriber.subscribe(CHANNEL)]));
  const start = performance.now();
  await Promise.all(Array.from({length: settings.in_flight}, (_, i) => processes[i % PROCESSES].work()));
  const throughput = 1000 * settings.requests / (performance.now() - start);
  await allInvalidations();
  const sorted = Float64Array.from(latencies).sort();
  const percentile = share => sorted[Math.ceil(share * sorted.length) - 1];
  console.log(JSON.stringify({throughput, p50_ms: percentile(0.5), p999_ms: percentile(0.999),
                              hit_percent: 100 - 100 * misses / (PAGES_PER_REQUEST * settings.requests)}));
  await Promise.all(processes.flatMap(x => [x.redis.quit(), x.subscriber.quit()]));
}

main();
