// The commands of this node, slow and failed requests, and events.

const looks = []; // What the node has counted at each look of the last ten seconds; oldest first.

/// Of the text for Prometheus what this page shows, of all buckets together:
/// {get: {count, seconds, within: [[bound, count], …]}, …}
function commandsIn(metrics) {
  const all = {};
  for (const line of metrics.split("\n")) {
    const found = /^crema_command_seconds_(count|sum|bucket)\{command="([^"]*)"(?:,bucket="[^"]*")?(?:,le="([^"]*)")?\} (\S+)/
      .exec(line);
    if (!found)
      continue;
    const [, what, name, bound, value] = found;
    const command = all[name] ||= {count: 0, seconds: 0, within: []};
    const limit = bound === "+Inf" ? Infinity : Number(bound), known = command.within.find(x => x[0] === limit);
    if (what !== "bucket")
      command[what === "sum" ? "seconds" : "count"] += Number(value);
    else if (known)
      known[1] += Number(value);
    else
      command.within.push([limit, Number(value)]);
  }
  return all;
}

const none = {count: 0, seconds: 0, within: []};

/// What happened between two looks, by command.
function between(before, now) {
  return Object.entries(now.commands).map(([name, x]) => {
    const old = before.commands[name] || none, count = x.count - old.count;
    const within = x.within.map(([bound, seen], i) => [bound, seen - (old.within[i] || [0, 0])[1]]);
    const slowest = (within.find(([, seen]) => seen >= .99 * count) || [Infinity])[0];
    return {name, count, seconds: x.seconds - old.seconds, slowest};
  }).filter(x => x.count > 0);
}

function showCommands(metrics, uptime) {
  const now = {at: performance.now(), uptime, commands: commandsIn(metrics)};
  if (uptime < looks.at(-1)?.uptime)
    looks.length = 0; // It was restarted, and counts from 0.
  looks.push(now);
  while (looks[0].at < now.at - 10500)
    looks.shift();
  const s = (now.at - looks[0].at) / 1000, within = x => x === Infinity ? "> 17 s" : `≤ ${latency(x)}`;
  const lately = between(looks[0], now).sort((a, b) => b.count - a.count);
  table("commands", ["Command", "#per second", "#average", "#99 %"], lately.slice(0, 8).map(
    x => [x.name.toUpperCase(), number(x.count / s), latency(x.seconds / x.count), within(x.slowest)]),
    s < 1 ? "Counting begins now." : `No request in the last ${Math.floor(s)} s.`);
}

/// A request, and how it went if that is known: a line for the whole, for each node, and for each exchange.
function request({arguments: words}, explained) {
  const text = words.join(" ").slice(0, 500);
  if (!explained)
    return text;
  const fact = ([name, value]) => name.endsWith("_us") ? `${name.slice(0, -3).replaceAll("_", " ")} ${latency(value / 1e6)}` :
    `${name.replaceAll("_", " ")} ${value}`;
  const facts = fields => Object.entries(fields).map(fact).join(", ");
  const {nodes, exchanges, ...whole} = explained;
  const ofNode = ({node, role, state, ...rest}) => `  ${node} (${role}) is ${state}: ${facts(rest)}`;
  const ofExchange = ({node, role, ...rest}) => `  ${node}: ${facts(rest)}`;
  return {text, more: [capital(facts(whole)), "Replicas:", ...nodes.map(ofNode), "Messages:", ...exchanges.map(ofExchange)].join("\n")};
}

function showSlow(slow, node) {
  const limit = slow.slower_than_us;
  $("slow-limit").textContent = limit < 0 ? "This node keeps none: slowlog-log-slower-than is negative." :
    `Those that took ${latency(limit / 1e6)} or more: the newest ten and the slowest five that the members keep. Each member's own page explains its requests.`;
  const trace = x => slow.traces.find(t => t.micros === x.micros && t.client === x.client) || {};
  const overHttp = slow.traces.filter(x => x.client === "HTTP" && !x.error).map(x => ({...x, ended_s: x.ended_ms / 1000}));
  const own = [...slow.requests, ...overHttp].map(
    x => ({...x, node, text: request(x, trace(x).explained), client: x.client_name || x.client}));
  const isOfTools = x => /^KV\.(STATUS|TOPOLOGY SHOW)/i.test(x.text.text ?? x.text); // They would crowd out the clients'.
  const all = [...own, ...slow.of_peers].filter(x => !isOfTools(x)).sort((a, b) => b.ended_s - a.ended_s);
  const slowest = all.slice(10).sort((a, b) => b.micros - a.micros).slice(0, 5);
  table("slow", ["=At", "=Node", "#Took", "…Request", "~=Client"], all.filter((x, i) => i < 10 || slowest.includes(x)).map(
    x => [clock(new Date(x.ended_s * 1000)), x.node, latency(x.micros / 1e6), x.text, x.client]), "None.");
  const failed = slow.traces.filter(x => x.error).slice(0, 10);
  table("failed", ["=At", "…Request", "…Answer"], failed.map(
    x => [moment(new Date(x.ended_ms)), request(x, x.explained), x.error]), "None.");
}

/// Without a chosen kind, only the newest events of each kind are shown, so that a frequent kind hides no other.
function showEvents() {
  const {events, noEvents} = last, chosen = $("kind").value, counts = {};
  const kinds = [...new Set(events.map(x => x.kind))].sort();
  $("kind").hidden = events.length === 0;
  offer("kind", [["", "the newest of each kind"], ...kinds.map(x => [x, x])]);
  const isShown = x => chosen ? x.kind === chosen : (counts[x.kind] = (counts[x.kind] || 0) + 1) <= 5;
  const at = date => date.toDateString() === new Date().toDateString() ? clock(date) : date.toLocaleString("en-GB");
  table("events", ["=At", "~=Kind", "Event", "By", "~=Node"], [...events].reverse().filter(isShown).map(
    x => [at(new Date(x.time_us / 1000)), x.kind, x.text, x.user ? `${x.user} at ${x.address}` : "–", x.node]), noEvents);
}
$("kind").addEventListener("change", showEvents);
