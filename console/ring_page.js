// The page of the ring, and the verdict in the header.
import { crowdingOf, hasWrongClock, showAdvice, toneOfFigure } from "./advice.js";
import { updateCharts } from "./charts.js";
import { call, GoneError, LoginError, plain } from "./client.js";
import { changeInWords } from "./history.js";
import { dotOf, inSite, setMembers } from "./members.js";
import { optionVerdict } from "./options.js";
import { showOtherConsoles } from "./other_consoles.js";
import { outageVerdict } from "./outages.js";
import { lacksRight, sentenceOf } from "./problems.js";
import { showSites, sitesOf, sitesVerdict } from "./sites.js";
import { showStrict, strictVerdict } from "./strict.js";
import { amount, byId, counted, duration, html, moment, size, tableRow } from "./text.js";
import { drawWheel } from "./wheel.js";

// The page shows as much as the user may see. It does not ask for these again, or ACL LOG would fill.
const refused = new Set();
const EXTRAS = { "DYN.RING": "the partitions", "DYN.HISTORY": "the last changes", "DYN.USAGE": "the charts" };
// A node without requests has none.
const latency = (us) => (us ? duration(us) : "–");
const COLUMNS = [
  ["Requests/s", "commands-per-second", amount],
  ["p99", "p99-us", latency],
  ["Keys", "keys", amount],
  ["Memory", "memory-bytes", size],
  ["Disk", "disk-bytes", size],
  ["Free", "disk-free-bytes", size],
  ["Hints", "hints", amount],
  ["Conflicts", "keys-in-conflict", amount],
];

const told = (member, field) => (member.alive ? member.vitals[field] : undefined);
const sum = (members, field) => members.reduce((total, member) => total + (told(member, field) ?? 0), 0);
// The partitions, their motion and the charts are those of this node's site.
const ownSite = (health) => health.sites.find((site) => site.own)?.name;

function showVerdict(text, tone) {
  const verdict = byId("verdict");
  // A screen reader announces each change.
  if (verdict.textContent !== text) verdict.textContent = text;
  verdict.className = `pill ${tone}`;
}

function verdictOf(members, health, status) {
  const sites = sitesOf(health, members);
  const isInSilentSite = (member) => sites.some((site) => site.isSilent && site.name === member.site);
  const bad = members.filter((member) => member.tone === "bad" && !isInSilentSite(member));
  const late = members.find(hasWrongClock);
  if (health["not-ready"]) return [`Not ready: ${health["not-ready"]}`, "bad"];
  if (bad.length > 0) return [bad.map((member) => `${member.name}: ${member.state}`).join(", "), "bad"];
  const site = sitesVerdict(sites);
  if (site?.[1] === "bad") return site;
  const outage = outageVerdict(members, health);
  if (outage) return outage;
  const strict = strictVerdict(health.strict);
  if (strict?.[1] === "bad") return strict;
  if (late) return [`The clock of ${late.name} is wrong`, "bad"];
  const [silent] = health["silent-imports"];
  if (silent) return [`The import from ${silent} is silent: expired keys take room`, "bad"];
  if (status["foreign-rings"]) return ["Another ring has this name: see the log", "bad"];
  const option = optionVerdict(health);
  if (option) return option;
  const toFetch = sum(inSite(members, ownSite(health)), "to-fetch");
  if (status["ring-phase"]) return [`Moving data: ${counted(toFetch, "partition")} to fetch`, "busy"];
  if (site) return site;
  const [crowding] = crowdingOf(members);
  if (crowding) return [`The unsharded database ${crowding[0]} fills its replicas`, "busy"];
  const busy = members.find((member) => member.tone === "busy");
  return busy ? [`${busy.name}: ${busy.state}`, "busy"] : (strict ?? ["All is well", "good"]);
}

// The mark is a sign as well as a colour.
const figure = (text, tone) => html("span", tone ? { class: `marked ${tone}` } : {}, text);

function showTotals(members, health) {
  const whole = health.partitions - health["partitions-short"];
  const up = members.filter((member) => member.alive);
  const totals = [
    ["Nodes up", `${up.length} of ${members.length}`, up.length < members.length && "bad"],
    ["Whole partitions", `${whole} of ${health.partitions}`, whole < health.partitions && "bad"],
    ["Requests a second", amount(sum(members, "commands-per-second"))],
    ["Highest p99", latency(Math.max(0, ...members.map((member) => told(member, "p99-us") ?? 0))), up.map((member) => toneOfFigure(member, "p99-us")).find(Boolean)],
    ["Copies in conflict", amount(sum(members, "keys-in-conflict"))],
  ];
  byId("totals").replaceChildren(
    ...totals.map(([name, value, tone]) => html("div", { class: "card" }, html("dt", {}, name), html("dd", {}, figure(value, tone)))),
  );
}

// The share of the keys of which the member has a copy. Partitions are a poor measure: a database
// that stays together lies in one of them. cartwheelctl has the same rule.
function shareOfKeys(member, members, health) {
  const site = inSite(members, member.site);
  const copies = health.sites.find(({ name }) => name === member.site)?.copies;
  const counts = site.map((each) => told(each, "keys"));
  if (site.length > copies && counts.includes(undefined)) return "–";
  const share = told(member, "keys") / Math.max(Math.floor(sum(site, "keys") / copies), ...counts.filter(Boolean));
  return Number.isNaN(share) ? "–" : `${Math.round(100 * share)} %`;
}

function rowOf(member, share, namesSite) {
  const title = `id ${member.id}, zone ${member.zone}, version ${member.version}, clock ${member["clock-skew"]} ms`;
  const fetches = told(member, "to-fetch") ? `, ${member.vitals["to-fetch"]} to go` : "";
  return tableRow([
    html("span", { title }, dotOf(member), member.name),
    html("span", { class: member.tone }, member.state + fetches),
    ...(namesSite ? [member.site] : []),
    share,
    ...COLUMNS.map(([, field, format]) =>
      told(member, field) === undefined ? "–" : figure(format(member.vitals[field]), toneOfFigure(member, field))),
  ]);
}

function showRing(members, health, status, runs, history) {
  const sites = sitesOf(health, members);
  const hasSites = sites.length > 0;
  showAdvice(members, health, status, sites);
  showTotals(members, health);
  showSites(sites);
  showStrict(health.strict);
  const titles = ["Node", "State", ...(hasSites ? ["Site"] : []), "Holds", ...COLUMNS.map(([title]) => title)];
  byId("nodes").replaceChildren(
    tableRow(titles, "th", { scope: "col" }),
    ...members.map((member) => rowOf(member, shareOfKeys(member, members, health), hasSites)),
  );
  drawWheel(byId("wheel"), inSite(members, ownSite(health)), runs ?? []);
  const below = health["partitions-below-quorum"];
  byId("wheel-caption").textContent =
    `${counted(health.partitions, "partition")}${hasSites ? ` in site ${ownSite(health)}` : ""}. ` +
    (runs ? "The outer band shows each one's first replica, the inner bands its others." : "") +
    (below ? ` ${below} lack a quorum of replicas.` : "");
  byId("changes").parentNode.hidden = !history;
  byId("changes").replaceChildren(
    ...(history ?? []).slice(0, 5).map(([, time, , what]) => html("li", {}, html("time", {}, moment(time)), changeInWords(what, history))),
  );
}

// Returns nothing if the user lacks the right.
async function ifAllowed(name, ask = async () => plain((await call([[name]]))[0])) {
  try {
    return refused.has(name) ? undefined : await ask();
  } catch (problem) {
    if (!lacksRight(problem)) throw problem;
    refused.add(name);
  }
}

function showLacks() {
  const names = Object.keys(EXTRAS).filter((name) => refused.has(name));
  byId("charts").hidden = refused.has("DYN.USAGE");
  byId("ring-lacks").textContent = names.map((name) => `With +${name.toLowerCase()}, this user would also see ${EXTRAS[name]}.`).join(" ");
}

export async function refreshRing() {
  const page = byId("page-ring");
  try {
    const [health, status, nodes] = (await call([["DYN.HEALTH"], ["DYN.STATUS"], ["DYN.NODES"]])).map(plain);
    const members = setMembers(nodes, health);
    showVerdict(...verdictOf(members, health, status));
    if (!page.hidden) {
      showRing(members, health, status, ...(await Promise.all([ifAllowed("DYN.RING"), ifAllowed("DYN.HISTORY")])));
      page.classList.add("has-ring");
      await ifAllowed("DYN.USAGE", () => updateCharts(inSite(members, ownSite(health))));
      showLacks();
    }
    byId("ring-error").textContent = "";
    showOtherConsoles(false);
  } catch (problem) {
    showOtherConsoles(problem instanceof GoneError);
    const lacksRights = lacksRight(problem);
    showVerdict(lacksRights || problem instanceof LoginError ? "" : problem.message, "bad");
    byId("ring-error").textContent = lacksRights
      ? `${sentenceOf(problem)} This page needs +dyn.health +dyn.status +dyn.nodes.`
      : `${problem.message}${page.classList.contains("has-ring") ? " What follows is the last that it has told." : ""}`;
  }
}
