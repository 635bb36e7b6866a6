// Watches what each replica holds of one key (GET /buckets/{bucket}/replicas), and tells what changes.

let watched = null; // {bucket, key, told, timer}

const isAway = x => x.holds === undefined;
const replicaState = x => x.hint_for ? ["warn", `hint for ${x.hint_for.join(", ")}`] : isAway(x) ? ["bad", x.state] :
  x.state !== "complete" ? ["warn", x.state] : x.behind ? ["warn", "behind"] :
  x.behind === false ? ["good", "current"] : ["", "unconfirmed"];

function heldValue(x) {
  if (isAway(x) || ["nothing", "tombstone", "change"].includes(x.holds))
    return isAway(x) ? "?" : `(${x.holds})`;
  const line = v => (x.values.length > 1 ? `${v.version}  ` : "") + v.text + (x.holds === "string" && v.bytes > 200 ? `… (${bytes(v.bytes)})` : "") +
    (v.expired ? " (expired)" : v.expires_at ? ` (expires ${new Date(v.expires_at).toLocaleString()})` : "");
  const head = x.elements !== undefined ? `${x.holds}, ${many(x.elements, "element")}, about ${bytes(x.bytes)}` :
    x.siblings ? `${x.siblings} siblings` : "";
  return [head, ...x.values.map(line)].filter(text => text).join("\n");
}

/// The key on the ring, the first members of its preference list, and an arrow for each hint.
function drawPlace(told) {
  const {status} = last, bucket = status.buckets.find(x => x.name === told.bucket);
  const count = bucket?.partitions || status.partitions, angle = 2 * Math.PI * (told.partition + .5) / count;
  const x = 55 + 40 * Math.sin(angle), y = 75 - 40 * Math.cos(angle);
  const holding = told.replicas.map(r => r.node), names = [...new Set([...holding, ...told.fallbacks.slice(0, 1)])].slice(0, 8);
  const step = 270 / names.length, placeOf = name => 125 + step * (names.indexOf(name) + .5), radius = Math.min(16, step / 2 - 3);
  const node = name => {
    const r = told.replicas.find(one => one.node === name);
    const kind = !r || r.role === "fallback" ? "fallback" : isAway(r) ? "away" : r.behind ? "behind" : "owner";
    const short = name.length * 7 > step ? `…${name.slice(-Math.floor(step / 7) + 1)}` : name;
    return [element("circle", {cx: placeOf(name), cy: 75, r: radius, class: kind}),
            element("text", {x: placeOf(name), y: 79, class: "name"}, kind === "away" ? "✕" : String(names.indexOf(name) + 1)),
            element("text", {x: placeOf(name), y: 108, class: "name"}, short),
            element("text", {x: placeOf(name), y: 122}, r?.role ?? "fallback")];
  };
  const hint = (from, to) => [
    element("path", {class: "hint", d: `M${placeOf(from)} ${72 - radius}C${placeOf(from)} 12 ${placeOf(to)} 12 ${placeOf(to)} ${64 - radius}`}),
    element("path", {class: "head", d: `M${placeOf(to)} ${72 - radius}l-5 -9h10z`}),
    element("text", {x: (placeOf(from) + placeOf(to)) / 2, y: 16}, "hint")];
  $("place").replaceChildren(
    element("title", {}, `Partition ${told.partition}, with the preference list ${told.preference_list.join(", ")}`),
    element("circle", {cx: 55, cy: 75, r: 40, class: "track"}),
    element("circle", {cx: x, cy: y, r: 6, class: "key"}),
    element("text", {x: 55, y: 72}, "partition"), element("text", {x: 55, y: 86, class: "name"}, `${told.partition} of ${count}`),
    element("text", {x: 55, y: 140}, "the key's place"), element("text", {x: 260, y: 140}, "its preference list"),
    ...names.flatMap(node),
    ...told.replicas.flatMap(r => (r.hint_for || []).filter(to => names.includes(to) && names.includes(r.node)).flatMap(to => hint(r.node, to))));
}

function tell(text) {
  $("story").prepend(element("li", {}, element("span", {class: "quiet"}, clock(new Date())), ` ${text}`));
  $("story").children[12]?.remove();
}

/// The names in a version depend on who answers, so the time of the write tells whether it has changed.
function tellChanges(before, now) {
  const content = x => JSON.stringify([x.holds, x.bytes, x.values?.map(v => [v.written_ms, v.text])]);
  for (const x of now.replicas) {
    const old = before.replicas.find(one => one.node === x.node), version = x.version ? `version ${x.version}` : "nothing";
    if (x.hint_for && (!old?.hint_for || content(old) !== content(x)))
      tell(`${x.node} keeps ${version} as a hint for ${x.hint_for.join(", ")}.`);
    else if (old && isAway(old) !== isAway(x))
      tell(isAway(x) ? `${x.node} cannot be asked.` : `${x.node} is back, and holds ${version}${x.behind ? ", which is behind" : ""}.`);
    else if (old && content(old) !== content(x))
      tell(`${x.node} now holds ${version}${old.behind && !x.behind ? ", which is current" : ""}.`);
  }
  for (const x of before.replicas.filter(old => old.hint_for && !now.replicas.some(one => one.node === old.node && one.hint_for)))
    tell(`${x.node} has no write of this key left to hand to ${x.hint_for.join(", ")}.`);
  const holdsHints = (told, node) => told.replicas.some(x => x.node === node && x.role === "fallback");
  for (const x of before.replicas.filter(old => holdsHints(before, old.node) && !holdsHints(now, old.node) && !now.replicas.some(isAway)))
    tell(`${x.node} keeps no hint of this key any more.`);
}

/// Reads the watched key as a client does. If an owner is behind, the read asks all owners, so that it finds that one.
async function readWatched() {
  const {bucket, key, told} = watched, behind = told?.mode !== "strong" && told?.replicas.find(x => x.behind);
  if (!behind || told.replicas.some(isAway))
    return read(bucket, key);
  const repairs = () => ask("status").then(text => JSON.parse(text).counters.repairs, () => NaN);
  const before = await repairs();
  await read(bucket, key, undefined, 0, "?r=all");
  if (await repairs() > before)
    tell(`The read has found ${behind.node} behind, and has started a read repair.`);
}

function showReplicas(told) {
  const isStrong = told.mode === "strong";
  $("agreement").className = {agree: "good", differ: "warn"}[told.agreement] || "";
  $("agreement").textContent = {agree: "All replicas agree.", differ: "The replicas differ."}[told.agreement] || "Not every replica can be asked.";
  draws("place", told, () => drawPlace(told));
  table("replicas", ["Node", "State", isStrong ? "Written at" : "Version", isStrong ? "Log ends at" : "Vector clock", "Value"],
        told.replicas.map(x => [x.node, replicaState(x), x.version || "–", x.log || x.clock || "–", heldValue(x)]), "None.");
}

/// A repair is quick, so the replicas are asked more often while one is away or behind.
async function lookAtReplicas(one) {
  let isCalm = true;
  try {
    const told = document.hidden && one.told ? one.told : await askBucket(one.bucket, `replicas?key=${encodeURIComponent(one.key)}`);
    if (one !== watched)
      return;
    if (one.told)
      tellChanges(one.told, told);
    showReplicas(one.told = told);
    isCalm = told.agreement === "agree" && !told.replicas.some(x => x.hint_for);
  } catch (error) {
    if (one !== watched)
      return;
    $("agreement").className = "bad";
    $("agreement").textContent = `Not shown: ${error.message}`;
  }
  one.timer = setTimeout(() => lookAtReplicas(one), isCalm ? pause / 2 : 250);
}

function watch(bucket, key) {
  if (watched?.bucket === bucket && watched.key === key)
    return;
  clearTimeout(watched?.timer);
  for (const id of ["story", "place", "replicas", "agreement", "found"]) {
    $(id).replaceChildren();
    drawn.delete(id);
  }
  $("watched").hidden = false;
  lookAtReplicas(watched = {bucket, key});
}

function showKey(bucket, key) {
  $("bucket").value = bucket;
  $("key").value = key;
  watch(bucket, key);
  $("inspector").scrollIntoView();
}
$("watch").addEventListener("click", () => $("form").reportValidity() && watch($("bucket").value, $("key").value));
