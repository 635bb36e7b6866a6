// The ring: which members own the partitions of one bucket, or of all.

/// A piece of a ring: from `inner` to `outer`, between two angles as parts of the whole.
function piece(inner, outer, from, to) {
  const at = (radius, part) => {
    const angle = 2 * Math.PI * Math.min(part, from + .9999);
    return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`;
  };
  const large = to - from > .5 ? 1 : 0;
  return `M${at(outer, from)}A${outer} ${outer} 0 ${large} 1 ${at(outer, to)}` +
         `L${at(inner, to)}A${inner} ${inner} 0 ${large} 0 ${at(inner, from)}Z`;
}

/// The part of the circle for each partition in use: its share of the bytes, and a little for empty ones.
function arcsOf(used, buckets) {
  const part = (b, p) => b.partition !== undefined ? Number(b.partition === p) :
    b.partitions ? Number(p < b.partitions) / b.partitions : 1 / used.length;
  const sizes = used.map(p => buckets.reduce((sum, b) => sum + (b.bytes || 0) * part(b, p), 0));
  const total = sizes.reduce((a, b) => a + b, 0);
  return sizes.map(x => Number((total > 0 ? .9 * x / total + .1 / used.length : 1 / used.length).toPrecision(3)));
}

/// The partitions with their owners. They are sorted by those, because arcs say more than a thousand dots.
function partitionsOf(topology, members, buckets) {
  const has = (b, p) => b.partition !== undefined ? b.partition === p : !b.partitions || p < b.partitions;
  const used = topology.partitions_in_use.filter(p => buckets.some(b => has(b, p))), arcs = arcsOf(used, buckets);
  const copies = Math.max(...buckets.map(b => Number(b.n) || Infinity));
  const order = names => names.map(name => String(members.findIndex(x => x.name === name)).padStart(4, "0")).join();
  const all = used.map((p, i) => ({owners: topology.owners[p].slice(0, copies), next: topology.next[p]?.slice(0, copies), arc: arcs[i]}));
  return all.sort((a, b) => order(a.owners).localeCompare(order(b.owners)));
}

/// The name of a member, outside the arc of which it is the first owner.
function ringLabel(m, middle) {
  const degrees = 360 * middle - 90, isLeft = middle > .5;
  const label = element("text", {
    class: m.state === "up" ? "label" : "label bad", x: isLeft ? -100 : 100,
    transform: `rotate(${(isLeft ? degrees + 180 : degrees).toFixed(1)})`}, m.name.length > 9 ? `…${m.name.slice(-8)}` : m.name);
  label.style.textAnchor = isLeft ? "end" : "start";
  return label;
}

function showRing() {
  const {topology, status} = last, members = membersOf(last);
  if (!topology)
    return;
  offer("ring-bucket", [["", "all buckets"], ...status.buckets.filter(x => !x.unused).map(x => [x.name, x.name])]);
  const partitions = partitionsOf(topology, members, status.buckets.filter(x => [x.name, ""].includes($("ring-bucket").value)));
  const down = members.filter(x => x.state !== "up").map(x => x.name), hasLabels = members.length > colours.length;
  if (!members.some(x => x.name === marked))
    marked = null;
  showChoices("owners", members);
  draws("ring", [partitions, members.map(x => [x.name, x.colour]), down, marked], () => {
    const bands = Math.max(1, ...partitions.map(x => x.owners.length)), depth = 48 / bands;
    const whole = partitions.reduce((sum, x) => sum + x.arc, 0), paths = new Map(), firsts = new Map();
    let to = 0, moves = "";
    for (const {owners, next, arc} of partitions) {
      const from = to;
      to += arc / whole;
      owners.forEach((name, band) => {
        const outer = 92 - band * depth;
        paths.set(name, (paths.get(name) || "") + piece(outer - depth + .6, outer, from, to));
      });
      firsts.set(owners[0], [firsts.get(owners[0])?.[0] ?? from, to]);
      if (next?.some(x => !owners.includes(x)))
        moves += piece(94, 98, from, to);
    }
    const classOf = (m, i) => down.includes(m.name) && !marked ? "down" : marked ? (marked === m.name ? "" : "faded") :
      hasLabels && i % 2 ? "other" : "";
    const hatched = element("pattern", {id: "hatched", width: 4, height: 4, patternUnits: "userSpaceOnUse"},
                            element("rect", {width: 4, height: 4}), element("path", {d: "M0 4L4 0"}));
    $("circle").classList.toggle("fine", partitions.length > 128);
    $("circle").setAttribute("viewBox", hasLabels ? "-138 -138 276 276" : "-100 -100 200 200");
    $("circle").replaceChildren(
      element("title", {}, `${many(partitions.length, "partition")} on ${many(members.length, "member")}`),
      element("defs", {}, hatched),
      ...members.map((m, i) => element("path", {d: paths.get(m.name) || "", fill: m.colour, class: classOf(m, i)},
                                      element("title", {}, m.name))),
      element("path", {d: moves, class: "moves"}),
      ...members.filter(m => hasLabels && firsts.has(m.name)).map(m => ringLabel(m, (firsts.get(m.name)[0] + firsts.get(m.name)[1]) / 2)),
      element("text", {y: 0}, many(partitions.length, "partition")),
      element("text", {y: 11, class: "minor"}, `${many(bands, "copy", "copies")} ${down.length > 0 ? "wanted" : "each"}`));
    $("ring-hint").textContent = [
      "Around the circle: the partitions, with their owners from the outside in. Each is as wide as its share of the data, if a sharded bucket's keys are spread evenly.",
      hasLabels ? "Each zone has a colour, and the names are those of the first owners." : "",
      down.length > 0 ? "Hatched: the owner is down, or not linked to this node." : "", moves ? "Outer line: gets a new owner." : "",
      "Choose a member to see its partitions alone."].filter(x => x).join(" ");
  });
}
$("ring-bucket").addEventListener("change", showRing);
