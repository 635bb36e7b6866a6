// The node's verdict, and the jobs that are under way.

let trouble = null; // Why there is nothing newer, and since when.

function showHealth() {
  const classes = {ok: "good", warning: "warn", failing: "bad", note: ""};
  const detail = time => last ? `Its last answer, which is shown below, came at ${time}.` : `This page has tried since ${time}.`;
  const verdict = !trouble ? last.status.verdict : {level: "failing", summary: trouble.what, findings: [
    {level: "failing", text: detail(clock(trouble.since))}]};
  const level = classes[verdict.level], sign = {good: "✓", warn: "!", bad: "✕"}[level];
  const since = x => x.age_ms === undefined ? "" : `since ${moment(new Date(last.at - x.age_ms))}`;
  const lines = verdict.findings.map(x => [classes[x.level], x.text, since(x)]);
  if (!trouble && !last.status.backup)
    lines.push(["", "no run of `crema backup` has been reported to this cluster", ""]);
  if (!trouble && last.refused)
    lines.push(["warn", `The ring is not shown: ${last.refused.split(" (")[0]}`, ""]);
  $("main").classList.toggle("stale", trouble !== null);
  draws("health", [verdict.summary, level, lines], () => {
    $("health").className = `across ${level}`;
    $("verdict").textContent = `${sign} ${verdict.summary}`;
    $("findings").replaceChildren(...lines.map(
      ([kind, text, time]) => element("li", {class: kind}, ...withCode(text), " ", element("span", {class: "quiet"}, time))));
  });
  document.title = `${sign} ${last ? last.status.cluster : "crema"}`;
}

function showTrouble(what) {
  const node = last ? last.status.node : "The node";
  trouble = {what: `${node} ${what}`, since: trouble?.since ?? new Date(last?.at ?? Date.now())};
  showHealth();
}

/// While no members change, `job` only repeats what `sharding` says.
const memberChange = topology => topology?.job && topology.job.id !== topology.sharding?.id ? topology.job : null;

function showSharding(topology) {
  const job = topology?.sharding;
  $("sharding").hidden = !job;
  if (!job)
    return;
  const waits = !job.paused && !memberChange(topology) && topology.job?.waits_for;
  const parts = [`${number(job.keys_copied)} of ${many(job.keys, "key")} copied`,
                 `about ${bytes(job.bytes_copied)} of ${bytes(job.bytes)}`, job.paused && "paused", waits && `waiting: ${waits}`,
                 job.note && !job.failed && `began again: ${job.note}`];
  $("sharding-title").textContent = `Under way: shard bucket ${job.bucket} into ${many(job.partitions, "partition")}`;
  $("sharding-progress").value = job.bytes > 0 ? job.bytes_copied / job.bytes : 0;
  $("sharding-pace").textContent = parts.filter(part => part).join(" · ");
}

function showChange(topology) {
  const job = memberChange(topology);
  $("change").hidden = !job;
  if (!job)
    return;
  const parts = [];
  if (job.vnodes_to_get > 0) {
    parts.push(`${number(job.vnodes_got)} of ${many(job.vnodes_to_get, "copy", "copies")} made`);
    if (job.bytes_to_get > 0)
      parts.push(`about ${bytes(job.bytes_got)} of ${bytes(job.bytes_to_get)}`);
  }
  if (job.vnodes_to_hand_over > 0)
    parts.push(`${many(job.vnodes_to_hand_over, "copy", "copies")} still with former owners`);
  parts.push(job.paused ? "paused" : job.ms_left === null ? "time left not known" : `${duration(job.ms_left)} left`);
  if (job.waits_for && !job.paused)
    parts.push(job.waits_for.includes("to be copied") && !job.blocked ? `copying: ${job.waits_for}` : `waiting: ${job.waits_for}`);
  $("changes").textContent = `Under way: ${job.changes.join(", ")}`;
  $("progress").value = job.vnodes_to_get > 0 ? job.vnodes_got / job.vnodes_to_get : 0;
  $("pace").textContent = parts.join(" · ");
}
