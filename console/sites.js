// The sites of DYN.HEALTH: their table, and their part of the verdict. A ring of one site shows neither.
import { byId, duration, html, size, tableRow } from "./text.js";

// cartwheelctl and the alert CartwheelSiteLags have the same limit.
const LARGE_LAG_MS = 60_000;

const lags = (site) => site.state === "normal" && site["lag-ms"] > LARGE_LAG_MS;
const time = (ms) => (ms === 0 ? "0 ms" : duration(1000 * ms));

const ADVICE = {
  joining: "serves once it has N nodes and the ring's data. If its name is misspelt, remove it with cartwheelctl sites.",
  leaving: "hands its data over, and then exits.",
  away: "votes again once it has caught up.",
};

function adviceFor(site) {
  if (site.isSilent) return "is silent: start its nodes, or mend the link. cartwheelctl status names the other ways out.";
  return lags(site) ? "lags: check its nodes, and whether the link carries all writes." : ADVICE[site.state];
}

function toneOf(site) {
  if (site.isSilent || lags(site)) return "bad";
  return site.state === "normal" ? "good" : "busy";
}

// A site that joins, leaves or is away may be silent as well.
export function sitesOf(health, members) {
  if ((health.sites ?? []).length < 2) return [];
  const answers = (name) => members.some((member) => member.site === name && member.alive);
  return health.sites
    .map((site) => ({ ...site, isSilent: !site.own && !answers(site.name) }))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

// Returns a text and a tone, or nothing if all is well.
export function sitesVerdict(sites) {
  const site = sites.find((each) => toneOf(each) === "bad") ?? sites.find((each) => toneOf(each) === "busy");
  if (!site) return undefined;
  const what = site.isSilent ? "silent" : lags(site) ? `lags by ${time(site["lag-ms"])}` : site.state;
  return [`Site ${site.name}: ${what}`, toneOf(site)];
}

export function showSites(sites) {
  const cellsOf = (site) => [
    site.own ? `${site.name} (here)` : site.name,
    html("span", { class: toneOf(site) }, site.state),
    String(site.nodes),
    site.own ? "–" : time(site["lag-ms"]),
    site.own || site.isSilent ? "–" : time(site["round-trip-ms"]),
    site.own ? "–" : size(site["waiting-bytes"]),
    site["home-of"].join(", ") || "–",
  ];
  byId("sites").hidden = sites.length === 0;
  byId("site-rows").replaceChildren(
    tableRow(["Site", "State", "Nodes", "Lag", "Round trip", "Waiting", "Home of"], "th", { scope: "col" }),
    ...sites.map((site) => tableRow(cellsOf(site))),
  );
  byId("site-advice").textContent = sites
    .filter(adviceFor)
    .map((site) => `Site ${site.name} ${adviceFor(site)}`)
    .join(" ");
}
