// The page Top: the busiest keys, clients, commands and nodes of the ring, as `cartwheelctl top` has them.
import { call, loadOf, plain } from "./client.js";
import { loadBetween, ringLoad, sampleOf, totalOf } from "./load.js";
import { dotOf, setMembers } from "./members.js";
import { sentenceOf } from "./problems.js";
import { amount, byId, dataTable, duration, fromBinary, html, moment, shown, size } from "./text.js";

// A browser opens six connections to a host. Silent nodes must leave some for the other pages.
const MOST_AT_ONCE = 4;
const LEAST_GAP_MS = 1000;
// After a longer gap, the page was hidden, and the node has stopped tracking its keys.
const MOST_GAP_MS = 15_000;

// By the member's id: the `member`, its last `sample`, its `load`, and its `gaps`.
let reports = new Map();
let asking = 0;

const data = (text) => html("span", { class: "data" }, text);
const whole = (...parts) => html("span", { class: "whole" }, parts);
const nodeOf = ({ member }) => whole(dotOf(member), member.name);
const hitRate = (hits, misses) => (hits + misses > 0 ? `${((100 * hits) / (hits + misses)).toFixed(1)} %` : "–");
// Each replica evicts by itself.
const copies = (count) => `${amount(count)} ${count === 1 ? "copy" : "copies"}`;
const figure = (name, format) => (row) => whole(format(row[name]));
const REQUESTS = ["Requests/s", figure("commands", amount)];
const TRAFFIC = [["In/s", figure("bytesIn", size)], ["Out/s", figure("bytesOut", size)]];

const TABLES = {
  keys: [
    "Hot keys: five by traffic, then five by time",
    ["Key", ({ name }) => data(shown(fromBinary(name), { most: 200 }))],
    ["Traffic/s", figure("bytes", size)],
    ["Time/s", figure("us", duration)],
  ],
  commands: [
    "Busiest commands",
    ["Command", ({ name }) => data(name)],
    REQUESTS,
    ["Mean time", ({ us, commands }) => whole(duration(us / commands))],
  ],
  clients: [
    "Busiest clients",
    ["Client", ({ facts }) => data(`${shown(facts.name, { most: 200 })} ${facts.addr}`.trim())],
    ["User", ({ facts }) => data(facts.user)],
    ["Node", nodeOf],
    REQUESTS,
    ...TRAFFIC,
  ],
  nodes: [
    "Nodes",
    ["Node", nodeOf],
    REQUESTS,
    ...TRAFFIC,
    ["Hit rate", ({ hits, misses }) => whole(hitRate(hits, misses))],
    ["Evicted copies/s", figure("evictions", amount)],
  ],
  slow: [
    "Newest slow commands",
    ["Command", ({ words }) => data(words.map((word) => shown(word, { most: 200 })).join(" "))],
    ["Took", figure("us", duration)],
    ["Client", ({ name, address }) => data(`${shown(name, { most: 200 })} ${shown(address)}`.trim())],
    ["Node", nodeOf],
    ["When", ({ seconds }) => whole(moment(1000 * seconds))],
  ],
};

function showTotals(nodes, all) {
  const now = (name) => totalOf(nodes, name);
  const counters = all.map(({ sample }) => sample?.info).filter(Boolean);
  const ever = (field) => counters.reduce((sum, info) => sum + Number(info[field]), 0);
  const totals = [
    ["Requests a second", amount(now("commands"))],
    ["Hit rate", hitRate(now("hits"), now("misses"))],
    ["Evicted a second", copies(now("evictions"))],
    ["Hit rate since the start", hitRate(ever("keyspace_hits"), ever("keyspace_misses"))],
    ["Evicted since the start", copies(ever("evicted_keys"))],
  ];
  const card = ([name, value]) =>
    html("div", { class: "card" }, html("dt", {}, name), html("dd", {}, nodes.length > 0 ? value : "–"));
  byId("top-totals").replaceChildren(...totals.map(card));
}

function showTop() {
  // Drawing anew would drop the selection of a user who copies a key.
  const selection = getSelection();
  if (!selection.isCollapsed && byId("page-top").contains(selection.anchorNode)) return;
  const all = [...reports.values()];
  const load = ringLoad(all);
  showTotals(load.nodes, all);
  const gaps = all.filter((report) => report.gaps?.length > 0);
  byId("top-gaps").hidden = gaps.length === 0;
  const line = (report) => html("li", {}, nodeOf(report), ": ", html("span", { class: "bad" }, report.gaps.join(" ")));
  byId("top-gaps").replaceChildren(...gaps.map(line));
  const samples = all.map(({ sample }) => sample).filter(Boolean);
  const isMeasuring = !all.some((report) => report.load) && (samples.length > 0 || gaps.length === 0);
  const nothing = isMeasuring ? "Measuring…" : "None.";
  for (const [kind, [title, ...columns]] of Object.entries(TABLES)) {
    const rows = load[kind].map((row) => columns.map(([, cell]) => cell(row)));
    const isRefused = samples.length > 0 && samples.every(({ refuses }) => refuses[kind]);
    const note = html("p", { class: "hint" }, isRefused ? "Refused." : nothing);
    byId(`top-${kind}`).replaceChildren(
      html("h2", {}, title),
      rows.length > 0 ? dataTable(columns.map(([name]) => name), rows) : note,
    );
  }
}

async function measure(report) {
  try {
    if (!report.member.alive) throw new Error("It is down.");
    const sample = sampleOf(await loadOf(report.member.id));
    const follows = report.sample && sample.ms - report.sample.ms < MOST_GAP_MS;
    const load = follows ? loadBetween(report.sample, sample, report.load) : null;
    Object.assign(report, { load, sample, gaps: sample.gaps });
  } catch (problem) {
    Object.assign(report, { load: null, sample: null, gaps: [sentenceOf(problem)] });
  }
}

// A node that hangs holds up only its own figures. Those that have waited longest go first.
async function measureDue() {
  const isDue = (report) => !report.isAsked && performance.now() - report.askedMs >= LEAST_GAP_MS;
  const waiting = [...reports.values()].filter(isDue).sort((a, b) => a.askedMs - b.askedMs);
  const work = async () => {
    asking++;
    for (let report; (report = waiting.shift()); ) {
      if (!isDue(report) || reports.get(report.member.id) !== report) continue;
      Object.assign(report, { isAsked: true, askedMs: performance.now() });
      await measure(report);
      report.isAsked = false;
      showTop();
    }
    asking--;
  };
  await Promise.all(Array.from({ length: MOST_AT_ONCE - asking }, work));
}

export async function refreshTop() {
  try {
    const [health, nodes] = (await call([["DYN.HEALTH"], ["DYN.NODES"]])).map(plain);
    const reportOf = (member) => Object.assign(reports.get(member.id) ?? { askedMs: -LEAST_GAP_MS }, { member });
    reports = new Map(setMembers(nodes, health).map((member) => [member.id, reportOf(member)]));
    byId("top-error").textContent = "";
    showTop();
    measureDue();
  } catch (problem) {
    byId("top-error").textContent = sentenceOf(problem);
  }
}
