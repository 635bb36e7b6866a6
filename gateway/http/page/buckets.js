// The buckets, and the largest and the busiest keys of one of them.

function showBuckets(buckets) {
  const conflict = x => x === "lww" ? "last write wins" : x === "crdt" ? "convergent types" : x;
  const budget = x => x.maxmemory ? `, ${x.maxmemory_policy} at ${bytes(x.maxmemory)}${x.maxmemory_shared ? " in all dbs" : ""}` : "";
  const rules = x => x.mode === "strong" ? `${x.transactions === "slot" ? "sharded" : "in one partition"}${budget(x)}` :
    `R ${x.r}, W ${x.w}, ${conflict(x.conflict)}, ${x.quorum}`;
  const size = (x, text) => x.keys === undefined ? "–" : (x.exact ? "" : "~") + text;
  const primary = x => {
    const all = Object.entries(x.primaries || {}).map(([name, count]) => `${name}: ${many(count, "partition")}`);
    return x.primary || (all.length > 0 ? {text: many(all.length, "node"), more: all.join("\n")} : "–");
  };
  const copies = x => [x.copies_live < x.copies_wanted ? "bad" : "", `${x.copies_live} of ${x.copies_wanted}`];
  const shown = buckets.filter(x => !x.unused), unused = buckets.filter(x => x.unused).map(x => x.db);
  table("buckets", ["=DB", "Name", "~=Mode", "#Keys", "#Size", "~#Requests/s", "~Primary", "#Live copies", "~Rules"], shown.map(
    x => [String(x.db), [x.name.length <= 12 ? "short" : "", x.name], x.mode, size(x, number(x.keys)), size(x, bytes(x.bytes)),
          x.requests_per_second === undefined ? "–" : number(x.requests_per_second), primary(x), copies(x), rules(x)]), "None.");
  const hint = ["The size is that of one copy, before compression.", shown.some(x => x.exact === false) ? "~ marks an estimate." : "",
                unused.length > 0 ? `${many(unused.length, "unused db")}: ${unused.join(", ")}.` : ""].join(" ");
  draws("buckets-hint", hint, () => $("buckets-hint").textContent = hint);
  offer("bucket", buckets.map(x => [x.name, x.name]));
  offer("keys-bucket", shown.map(x => [x.name, x.name]));
}

let largest = null; // The search so far: {bucket, keys, examined, unread, next, at}.

const cut = text => text.length > 100 ? `${text.slice(0, 100)}…` : text;
/// A key that is no text cannot be typed into the form.
const keyCell = (bucket, x) => x.key !== undefined ? {text: cut(x.key), key: x.key, bucket} : cut(cell(x, "key", "hex"));

/// Each call examines at most 100,000 keys, so a large bucket is examined further only on request.
async function findLargest(bucket, goesOn) {
  const search = largest = goesOn ? largest : {bucket, keys: [], examined: 0, unread: 0, next: null, at: new Date()};
  $("examine").hidden = true;
  try {
    const told = await askBucket(bucket, search.next ? `largest?cursor=${encodeURIComponent(search.next)}` : "largest");
    search.keys = [...search.keys, ...told.keys].sort((a, b) => b.bytes - a.bytes).slice(0, 10);
    search.examined += told.examined;
    search.unread += told.unread_partitions;
    search.isFiltered ||= told.filtered;
    search.next = told.next;
    search.problem = "";
  } catch (error) {
    search.problem = `Not shown: ${error.message}`;
  }
  if (search !== largest)
    return;
  table("largest", ["Key", "=Type", "#Elements", "#Size"], search.keys.map(
    x => [keyCell(bucket, x), x.type, x.elements === undefined ? "–" : number(x.elements),
          (x.elements === undefined ? "" : "~") + bytes(x.bytes)]), search.problem || "None.");
  const extent = search.next || search.unread > 0 ? `the first ${many(search.examined, "key")}` : `the ${many(search.examined, "key")} of one replica`;
  $("examined").textContent = search.problem ? "" : `Among ${extent}, at ${clock(search.at)}. Large collections are estimated from samples.` +
    (search.unread > 0 ? ` ${many(search.unread, "partition")} could not be read.` : "") +
    (search.isFiltered ? " Keys that you may not read are left out, and can hide smaller ones." : "");
  $("examine").textContent = search.next ? "Examine more" : "Examine again";
  $("examine").hidden = false;
}

async function showKeysOfBucket() {
  const bucket = $("keys-bucket").value;
  if (!bucket)
    return;
  if (largest?.bucket !== bucket)
    findLargest(bucket, false);
  const told = await askBucket(bucket, "busiest").catch(error => ({keys: [], problem: `Not shown: ${error.message}`}));
  table("busiest", ["Key", "#Requests/s"], told.keys.map(x => [keyCell(bucket, x), number(x.per_second)]), told.problem || "None.");
}
$("keys-bucket").addEventListener("change", showKeysOfBucket);
$("examine").addEventListener("click", () => findLargest(largest.bucket, largest.next !== null));
