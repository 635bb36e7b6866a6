// The samples of all members over the last hour (GET /history), and their graphs.

const samplesBy = new Map(); // By member: {page, samples}, with the oldest sample first.
let historyTime = 0;       // The cluster's time at the last answer, in seconds.
let wholeHistoryAt = -Infinity;
const staleSeconds = 20;

const perSecond = field => x => 1000 * x[field] / Math.max(x.period_ms, 1);
/// A member stands out in a graph if its value is above `notable`, and three times that of the others. In a graph
/// that `showsWaits`, the members that wait for a slow one are not named.
const graphs = [
  {id: "requests", title: "Requests per second", value: perSecond("requests"), text: number},
  {id: "p99", title: "99th percentile of requests", value: x => x.p99_us / 1e6, text: x => x > 0 ? latency(x) : "–", notable: .02,
   needsRequests: true, showsWaits: true},
  {id: "round-trip", title: "Round trip to peers", value: x => x.round_trip_us / 1e6, text: x => x > 0 ? latency(x) : "–", notable: .02,
   showsWaits: true},
  {id: "sync", title: "Time of a disk sync", value: x => x.sync_ms / 1000, text: x => x > 0 ? latency(x) : "below 1 ms", notable: .02},
  {id: "failures", title: "Failed requests per second", value: perSecond("failures"), text: number, notable: .1, needsRequests: true},
  {id: "cpu", title: "CPU, of one core", value: x => x.cpu_permille / 10, text: x => `${number(x)} %`, notable: 50},
  {id: "memory", title: "Memory", value: x => x.memory_mb * 1e6, text: bytes},
  {id: "disk", title: "Room on the disk", value: x => x.disk_free_mb * 1e6, text: bytes}];
const graphOf = id => graphs.find(x => x.id === id);

/// A member that was cut off sends its older samples later, so the whole hour is fetched again once a minute.
function historyPath() {
  const isDue = performance.now() > wholeHistoryAt + 60000;
  return `history?after=${isDue ? 0 : Math.max(0, historyTime - staleSeconds)}`;
}

function takeHistory(told, path) {
  const known = new Map(samplesBy);
  samplesBy.clear();
  for (const m of told.members) {
    const fresh = m.samples.map(x => Object.fromEntries(told.fields.map((name, i) => [name, x[i]])));
    const isKept = x => x.time_s > told.now_s - 3600 && x.time_s < (fresh[0]?.time_s ?? Infinity);
    samplesBy.set(m.name, {page: m.page, samples: [...(known.get(m.name)?.samples || []).filter(isKept), ...fresh]});
  }
  historyTime = told.now_s;
  if (path.endsWith("=0"))
    wholeHistoryAt = performance.now();
}

function presentSample(name) {
  const newest = samplesBy.get(name)?.samples.at(-1);
  return newest?.time_s > historyTime - staleSeconds ? newest : null;
}

/// -> {name, value, since} of each member that stands out now, the highest first. Of three members, two can.
function outliers(graph, names) {
  const now = names.filter(name => presentSample(name) && (!graph.needsRequests || presentSample(name).requests > 0))
    .map(name => ({name, value: graph.value(presentSample(name))}));
  now.sort((a, b) => b.value - a.value);
  if (!graph.notable || now.length < 2)
    return [];
  const limit = Math.max(graph.notable, 3 * now[1 + Math.floor((now.length - 1) / 2)].value);
  return now.filter(x => x.value >= limit).map(high => {
    const samples = samplesBy.get(high.name).samples, isHigh = x => x && graph.value(x) >= limit;
    let first = samples.length - 1;
    while (isHigh(samples[first - 1]) || isHigh(samples[first - 2]))
      first--;
    return {...high, since: samples[first].time_s - samples[first].period_ms / 1000};
  });
}

function figureOf(graph, members, from) {
  const width = 300, top = 18, bottom = 100, span = historyTime - from;
  const shown = members.map(m => ({...m, samples: (samplesBy.get(m.name)?.samples || []).filter(x => x.time_s >= from)}));
  const most = shown.reduce((all, m) => m.samples.reduce((x, y) => Math.max(x, graph.value(y)), all), 0);
  const slow = graph.showsWaits ? members.filter(x => x.slow).map(x => x.name) : [];
  const high = outliers(graph, members.map(x => x.name)).filter(x => slow.length === 0 || slow.includes(x.name));
  const chosen = marked ?? (members.length > colours.length ? high[0]?.name : null);
  const line = m => m.samples.map((x, i) => {
    const point = `${(width * (x.time_s - from) / span).toFixed(1)} ${(bottom - (bottom - top) * graph.value(x) / (most || 1)).toFixed(1)}`;
    return i > 0 && x.time_s - m.samples[i - 1].time_s < staleSeconds ? `L${point}` : `M${point}h0`;
  }).join("");
  shown.sort((a, b) => (a.name === chosen) - (b.name === chosen));
  const at = seconds => moment(new Date(seconds * 1000)), anchors = ["start", "middle", "end"];
  const words = high.slice(0, 3).map(x => `${x.name} stands out with ${graph.text(x.value)}, since ${at(x.since)}`).join("; ");
  const note = words ? element("span", {class: "warn"}, words + (high.length > 3 ? `; and ${high.length - 3} more` : "")) : "";
  return element("figure", {id: `graph-${graph.id}`}, element("figcaption", {}, element("b", {}, graph.title), note),
    element("svg", {viewBox: `0 0 ${width} 120`, role: "img", "aria-label": `${graph.title}: at most ${graph.text(most)}`},
      element("path", {class: "axis", d: `M0 ${top}H${width}M0 ${bottom}H${width}`}),
      element("text", {y: top - 4}, most > 0 ? graph.text(most) : ""),
      ...[0, .5, 1].map((part, i) => element("text", {x: part * width, y: 117, class: anchors[i], "text-anchor": anchors[i]},
                                             at(from + part * span))),
      ...shown.map(m => element("path", {d: line(m), stroke: m.colour, class: chosen && chosen !== m.name ? "faded" : ""},
                                element("title", {}, m.name)))));
}

function showGraphs() {
  const members = membersOf(last), oldest = Math.min(historyTime - 120, ...[...samplesBy.values()].map(x => x.samples[0]?.time_s ?? Infinity));
  const from = Math.max(oldest, historyTime - Number($("span").value));
  showChoices("legend", members);
  draws("graphs", [[...samplesBy.values()].map(x => x.samples.at(-1)), marked, $("span").value, members.length],
        () => $("graphs").replaceChildren(...graphs.map(x => figureOf(x, members, from))));
}
$("span").addEventListener("change", showGraphs);
