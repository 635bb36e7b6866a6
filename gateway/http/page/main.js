// Asks the node again and again, and lets each part show the answers.

async function look() {
  const paths = ["status", "topology", "metrics", "slow", "events", historyPath()];
  const [status, topology, metrics, slow, events, samples] = await Promise.allSettled(paths.map(x => ask(x)));
  if (status.status === "rejected" || metrics.status === "rejected")
    return showTrouble(status.reason?.isRefusal ? `refuses: ${status.reason.message}` : "does not answer, or asks for a password");
  const parsed = x => x.status === "fulfilled" ? JSON.parse(x.value) : null;
  const told = parsed(status), ring = parsed(topology), log = parsed(slow);
  trouble = null;
  last = {at: Date.now(), status: told, topology: ring, refused: ring ? "" : topology.reason.message,
          events: parsed(events)?.events || [], noEvents: events.reason ? `Not shown: ${events.reason.message}` : "None."};
  if (samples.status === "fulfilled")
    takeHistory(parsed(samples), paths.at(-1));

  $("name").textContent = `crema: ${told.cluster}`;
  $("asked").textContent = `as ${told.node} sees it at ${clock(new Date())}`;
  showHealth();
  showChange(ring);
  showSharding(ring);
  showMembers(membersOf(last));
  showZones(zonesOf(told));
  showGraphs();
  showRing();
  showCommands(metrics.value, told.uptime_ms);
  if (log)
    showSlow(log, told.node);
  else
    for (const id of ["slow", "failed"])
      table(id, [], [], `Not shown: ${slow.reason.message}`);
  showBuckets(told.buckets);
  showEvents();
  await showKeysOfBucket();
}

/// Nobody is asked for a page that nobody sees.
let timer = null, looking = false;
async function goOn() {
  clearTimeout(timer);
  if (document.hidden || looking)
    return;
  looking = true;
  try {
    await look();
  } catch (error) {
    console.error(error);
    showTrouble("says what this page does not understand: load it anew");
  } finally {
    looking = false;
    timer = setTimeout(goOn, pause);
  }
}
document.addEventListener("visibilitychange", goOn);
goOn();
