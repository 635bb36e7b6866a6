// The members, their colours, and the choice of one of them.

// Told apart with every kind of colour-blindness (Okabe and Ito), on light and dark ground.
const colours = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00", "#b8a800", "#8a8f98"];
let marked = null; // The member that the graphs and the ring single out.

const isRelayed = m => "via" in m;

/// The members by zone and name, with what this node sees of them. If there are more than colours, a zone has one.
function membersOf({status, topology}) {
  const seen = new Map(status.members.map(x => [x.name, x]));
  const told = [...topology ? topology.members : status.members], zones = zonesIn(told);
  told.sort((a, b) => zones.indexOf(a.zone) - zones.indexOf(b.zone) || a.name.localeCompare(b.name, "en", {numeric: true}));
  return told.map((x, i) => ({
    ...x, change: topology ? x.state : "member", ...(seen.get(x.name) || {state: "?"}),
    colour: colours[(told.length > colours.length ? zones.indexOf(x.zone) : i) % colours.length]}));
}

const zonesIn = members => [...new Set(members.map(x => x.zone))].sort();
const zonesOf = status => status.zones?.length > 1 ? status.zones : [];
const lags = zone => zone.lag_ms > 30000;

function showZones(zones) {
  $("sites").hidden = zones.length === 0;
  table("zones", ["Name", "#Members up", "~#Primaries", "~#Not in sync", "#Lag"], zones.map(x => [
    x.name || "–", [x.members_up < x.members ? "warn" : "", `${x.members_up} of ${x.members}`],
    String(x.strong_primaries), String(x.not_in_sync), [lags(x) ? "warn" : "", duration(x.lag_ms)]]), "");
}

function stateOf(m) {
  if (m.vacated && m.state !== "up")
    return ["warn", "! down, vacated"];
  if (m.state !== "up" && m.slow)
    return ["bad", "✕ too slow, and left out"];
  if (m.state !== "up" && m.avoids_this_node)
    return ["warn", "! leaves this node out"];
  if (m.awaited)
    return ["warn", "! not linked yet"];
  if (m.state !== "up" && isRelayed(m))
    return ["warn", `! no direct link for ${duration(m.down_ms)}`];
  if (m.state !== "up")
    return ["bad", m.state === "down" ? `✕ down for ${duration(m.down_ms)}` : "✕ not seen"];
  if (m.unfit)
    return ["bad", "unfit_ms" in m ? `✕ unfit for ${duration(m.unfit_ms)}` : "✕ unfit"];
  if (m.slow)
    return ["warn", "! slow"];
  if (m.disk_on_probation)
    return ["warn", "! disk on probation"];
  if ("slow_disk_ms" in m)
    return ["warn", `! slow disk for ${duration(m.slow_disk_ms)}`];
  const also = (m.change !== "member" ? `, ${m.change}` : "") + (m.drained ? ", drained" : "");
  return [m.drained ? "warn" : "good", `✓ up${also}`];
}

function showMembers(members) {
  const known = x => x > 0 ? bytes(x) : "–", hasZones = zonesIn(members).length > 1;
  const row = m => {
    const now = m.state === "up" && presentSample(m.name), page = samplesBy.get(m.name)?.page;
    const of = id => now ? graphOf(id).text(graphOf(id).value(now)) : "–";
    const isReachable = page && m.name !== last.status.node && (isLocal(location.hostname) || !isLocal(page));
    return [{text: m.name, colour: m.colour, link: isReachable ? `${location.protocol}//${page}/` : ""}, stateOf(m),
            ...hasZones ? [m.zone || "–"] : [], of("requests"), of("p99"), of("cpu"), of("memory"), of("round-trip"),
            known(m.bytes ?? m.stored), known(m.disk_free)];
  };
  table("members", ["Name", "State", ...hasZones ? ["Zone"] : [], "#Requests/s", "#99 %", "#CPU", "#Memory", "#Round trip",
                    "#Data", "#Disk free"], members.map(row), "");
}

const isLocal = host => /^(localhost|127\.|\[::1\])/.test(host);

/// One button per member, by zone.
function showChoices(id, members) {
  draws(id, [members.map(x => [x.name, x.zone, x.colour, x.state, Boolean(x.slow)]), marked], () => {
    const zones = zonesIn(members);
    const choice = m => button({"aria-pressed": marked === m.name}, () => {
      marked = marked === m.name ? null : m.name;
      showGraphs();
      showRing();
      $(id).querySelector("[aria-pressed=true]")?.focus();
    }, swatch(m.colour), m.name + (m.state === "up" || m.avoids_this_node || isRelayed(m) ? "" : m.slow ? " (left out)" : " (down)"));
    $(id).replaceChildren(...zones.map(zone => element("div", {},
      ...(zones.length > 1 || zone ? [element("h3", {}, zone ? `Zone ${zone}` : "No zone")] : []),
      ...members.filter(x => x.zone === zone).map(choice))));
  });
}
