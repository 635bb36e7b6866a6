// Words, elements and requests for all parts of the page.
"use strict";

const pause = 2000, patience = 6000;     // Between two looks, and for one; milliseconds.
const $ = id => document.getElementById(id);
let last = null;                         // What the node said last.

const number = x => Number(x).toLocaleString("en", {maximumFractionDigits: x < 10 ? 1 : 0});
const many = (count, one, more = one + "s") => `${number(count)} ${count === 1 ? one : more}`;
const share = (part, all) => all > 0 ? `${Math.round(100 * part / all)} %` : "–";
const clock = date => date.toLocaleTimeString("en-GB");
/// "03:12", or "19 Dec 2026, 23:58"
const moment = date => date.toDateString() === new Date().toDateString() ? clock(date).slice(0, 5) :
  date.toLocaleString("en-GB", {dateStyle: "medium", timeStyle: "short"});
const inWords = problem => problem.cure ? `${problem.message} (${problem.cure})` : problem.message;

function bytes(count) {
  const units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
  let unit = 0;
  for (; count >= 1000 && unit < units.length - 1; unit++)
    count /= 1000;
  return unit === 0 ? many(count, "byte") : `${number(count)} ${units[unit]}`;
}

function duration(ms) {
  const s = Math.floor(ms / 1000);
  if (s < 60)
    return `${s} s`;
  if (s < 3600)
    return `${Math.floor(s / 60)} min`;
  return s < 86400 ? `${Math.floor(s / 3600)} h ${Math.floor(s / 60) % 60} min` : `${Math.floor(s / 86400)} days`;
}

const latency = s => s < .001 ? `${number(s * 1e6)} µs` : s < 1 ? `${number(s * 1000)} ms` : `${number(s)} s`;
const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

function element(name, attributes, ...children) {
  const svg = ["path", "text", "defs", "pattern", "rect", "title", "svg", "circle"].includes(name);
  const made = svg ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes))
    made.setAttribute(key, value);
  made.append(...children);
  return made;
}

/// Runs `draw` only if `data` has changed since the last time: what somebody reads, selects or focuses stays.
const drawn = new Map();
function draws(place, data, draw) {
  const text = JSON.stringify(data);
  if (drawn.get(place) !== text) {
    drawn.set(place, text);
    draw();
  }
}

/// @param headings which begin with signs that say how to show the column: "#" numbers, "=" in one line, "…" cut off if
/// it is too long, "~" not on a phone
/// @param rows of cells. A cell is a text, [class, cell], {text, more} that can be opened, {text, link, colour}, or
/// {text, key, bucket} that shows the key.
function table(id, headings, rows, none) {
  draws(id, [headings, rows, none], () => {
    const open = new Set([...$(id).querySelectorAll("details[open] pre")].map(x => x.textContent));
    const content = x => {
      if (x.more !== undefined)
        return element("details", open.has(x.more) ? {open: ""} : {}, element("summary", {}, x.text), element("pre", {}, x.more));
      if (x.key !== undefined)
        return button({class: "link"}, () => showKey(x.bucket, x.key), x.text);
      if (x.colour !== undefined)
        return element("span", {}, swatch(x.colour), x.link ? element("a", {href: x.link}, x.text) : x.text);
      return x;
    };
    const signs = {"#": "number", "=": "short", "…": "cut", "~": "wide"};
    const kinds = headings.map(x => [...x].filter(sign => signs[sign]).map(sign => signs[sign]).join(" "));
    const cells = (tag, texts) => element("tr", {}, ...texts.map((x, i) => {
      const [kind, text] = Array.isArray(x) ? x : ["", x];
      return element(tag, {class: `${kinds[i]} ${kind}`.trim()}, content(text));
    }));
    if (rows.length === 0)
      return $(id).replaceChildren(element("tr", {}, element("td", {}, none)));
    $(id).replaceChildren(element("thead", {}, cells("th", headings.map(x => x.replace(/^[#=…~]+/, "")))),
                          element("tbody", {}, ...rows.map(row => cells("td", row))));
  });
}

function button(attributes, onClick, ...children) {
  const made = element("button", {type: "button", ...attributes}, ...children);
  made.addEventListener("click", onClick);
  return made;
}

function swatch(colour) {
  const made = element("span", {class: "swatch"});
  made.style.background = colour;
  return made;
}

/// A text of the node, whose commands stand between backticks.
const withCode = text => text.split("`").map((part, i) => i % 2 ? element("code", {}, part) : part);

/// Keeps the choice if it is still offered. @param options [value, text]
function offer(id, options) {
  draws(id, options, () => {
    const chosen = $(id).value;
    $(id).replaceChildren(...options.map(([value, text]) => element("option", {value}, text)));
    if (options.some(([value]) => value === chosen))
      $(id).value = chosen;
  });
}

async function ask(path, options = {}) {
  const url = new URL(path, location.origin + location.pathname); // fetch() refuses a URL that has a password.
  const answer = await fetch(url, {...options, cache: "no-store", signal: AbortSignal.timeout(patience)}).catch(
    cause => Promise.reject(new Error("the node does not answer", {cause})));
  const text = await answer.text();
  if (answer.ok)
    return text;
  let problem = {message: `HTTP ${answer.status}`};
  try {
    problem = {...problem, ...JSON.parse(text)};
  } catch { /* It comes from something in between. */ }
  throw Object.assign(new Error(inWords(problem)), {isRefusal: [401, 403].includes(answer.status)});
}

const askBucket = async (bucket, path) => JSON.parse(await ask(`buckets/${encodeURIComponent(bucket)}/${path}`));
