// Reads one key as a client does, and shows its value.

const shownBytes = 65536; // Of a value.
let found = null; // The last answer, with its bucket and key; it is shown anew in another form.
const shownElementBytes = 1000;
const columns = {hash: ["field", "value"], list: ["value"], set: ["member"], zset: ["member", "score"], stream: ["id", "fields"]};

function bytesOf(x, name = "value") {
  return x[name] !== undefined ? new TextEncoder().encode(x[name])
                               : Uint8Array.from(atob(x[`${name}_base64`]), c => c.charCodeAt(0));
}

const expiry = x => x.ttl_ms ? `expires in ${duration(x.ttl_ms)}` : "does not expire";

/// "00010  68 65 6c 6c 6f                                   hello"
function hex(data) {
  const lines = [];
  for (let at = 0; at < data.length; at += 16) {
    const row = [...data.subarray(at, at + 16)];
    const letters = row.map(x => x >= 32 && x < 127 ? String.fromCharCode(x) : ".").join("");
    lines.push(`${at.toString(16).padStart(5, "0")}  ` +
               `${row.map(x => x.toString(16).padStart(2, "0")).join(" ").padEnd(48)} ${letters}`);
  }
  return lines.join("\n");
}

/// The text of one column of an element. Bytes that are not UTF-8 are shown as hex in either form.
function cell(x, name, form) {
  if (name === "id" || name === "score")
    return x[name];
  if (name === "expires")
    return x.expires_at ? new Date(x.expires_at).toJSON() ?? "postponed by an import" : "";
  if (name === "fields")
    return x.fields.map(pair => `${cell(pair, "field", form)}: ${cell(pair, "value", form)}`).join("\n");
  const data = bytesOf(x, name), part = data.subarray(0, shownElementBytes);
  const text = form === "hex" || x[name] === undefined ? [...part].map(byte => byte.toString(16).padStart(2, "0")).join(" ")
                                                       : new TextDecoder().decode(part);
  return data.length > part.length ? `${text} … (${bytes(data.length)})` : text;
}

function showCollection(form) {
  const {type, count, elements, next, bucket, key, skipped} = found;
  const facts = [type === "zset" ? "sorted set" : type, many(count, "element"), expiry(found)];
  if (elements.length > 0 && elements.length < count)
    facts.push(`${number(skipped + 1)} to ${number(skipped + elements.length)} are shown`);
  const names = [...columns[type], ...elements.some(x => x.expires_at) ? ["expires"] : []];
  const row = (tag, texts) => element("tr", {}, ...texts.map(text => element(tag, {}, text)));
  const rows = elements.map(x => row("td", names.map(name => cell(x, name, form))));
  const more = element("button", {id: "next-page"}, "Next page");
  more.hidden = next === null;
  more.addEventListener("click", async () => {
    await read(bucket, key, next, skipped + elements.length);
    $("next-page")?.focus();
  });
  $("found").replaceChildren(
    element("p", {class: "quiet"}, facts.join(" · ")),
    element("div", {id: "elements", tabindex: 0, role: "group", "aria-label": "elements"},
            element("table", {}, element("thead", {}, row("th", names)), element("tbody", {}, ...rows))),
    more);
}

function showFound() {
  const form = $("form-of-value").value;
  if (!found)
    return;
  $("value-form").hidden = Boolean(found.message);
  if (found.message)
    return $("found").replaceChildren(element("p", {}, inWords(found)));
  if (found.elements)
    return showCollection(form);
  const values = found.siblings || [found];
  const shown = values.flatMap(x => {
    const data = bytesOf(x), part = data.subarray(0, shownBytes);
    const facts = [bytes(data.length)];
    if (!found.siblings)
      facts.push(expiry(found));
    if (data.length > part.length)
      facts.push(`the first ${bytes(part.length)} are shown`);
    return [element("p", {class: "quiet"}, facts.join(" · ")),
            element("pre", {class: form, tabindex: 0, "aria-label": "value"},
                    form === "hex" ? hex(part) : new TextDecoder().decode(part))];
  });
  if (values.length > 1)
    shown.unshift(element("p", {}, `${values.length} values were written concurrently, newest first:`));
  $("found").replaceChildren(...shown);
}

/// @param skipped the number of elements on the pages before `cursor`
async function read(bucket, key, cursor, skipped = 0, quorum = "") {
  try {
    // In the body, since a path cannot have every key.
    const text = await ask(`buckets/${encodeURIComponent(bucket)}/keys${quorum}`, {
      method: "POST", headers: {"Content-Type": "application/json"},
      body: JSON.stringify([{op: "get", key, cursor}])});
    found = {...JSON.parse(text).results[0], bucket, key, skipped};
    if ([found, ...(found.siblings || [])].some(x => x.value_base64))
      $("form-of-value").value = "hex";
  } catch (error) {
    found = {message: error.message};
  }
  showFound();
}

$("form").addEventListener("submit", event => {
  event.preventDefault();
  watch($("bucket").value, $("key").value);
  readWatched();
});
$("form-of-value").addEventListener("change", showFound);
