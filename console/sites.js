// The sites of DYN.HEALTH: their table, their advice and their verdict. A ring of one site shows none.
import { byId, duration, html, size, tableRow } from "./text.js";

// cartwheelctl and the alerts CartwheelSiteLags and CartwheelSiteBehind have the same limit.
const LARGE_LAG_MS = 60_000;
// A node that knows no bound counts from 1970.
const UNKNOWN_MS = 1e12;

const lags = (site) => site.state === "normal" && site["lag-ms"] > LARGE_LAG_MS;
const time = (ms) => (ms === 0 ? "0 ms" : ms >= UNKNOWN_MS ? "unknown" : duration(1000 * ms));

function adviceFor(site) {
  const ctl = (verb, rest = "") => `\`cartwheelctl sites ${verb} ${site.name}${rest}\``;
  if (site.isSilent) {
    const away = ["silent", "leaving"].includes(site.state) ? ` To change the ring without it, run ${ctl("away", " --force")}.` : "";
    const homes = site["home-of"].length > 0 ? " Once it is away, `cartwheelctl sites home DB SITE --force` moves a database." : "";
    return `is silent: start its nodes, or mend the link.${away}${homes} If it is gone for good, run ${ctl("remove", " --force")}.`;
  }
  if (lags(site)) return "lags: check its nodes, and whether the link carries all writes.";
  if (site.isFarAhead) return "is far ahead of this one: check the nodes of both, and the link.";
  return {
    emptied: "has lost data, and loads it from the sites that it hears: use another site meanwhile.",
    joining: `serves once it has a node for each copy, and the ring's data. ${ctl("copies", " N")} sets their number. If its name is misspelt, run ${ctl("remove")}.`,
    leaving: "hands its data over, and then exits.",
    away: "votes again once it has caught up.",
  }[site.state];
}

export const sitesAdvice = (sites) => sites.filter(adviceFor).map((site) => [`Site ${site.name} ${adviceFor(site)}`, toneOf(site)]);

function toneOf(site) {
  if (site.isSilent || lags(site) || site.isFarAhead || site.state === "emptied") return "bad";
  return site.state === "normal" ? "good" : "busy";
}

// A site that joins, leaves or is away may be silent as well.
export function sitesOf(health, members) {
  if (health.sites.length < 2) return [];
  const answers = (name) => members.some((member) => member.site === name && member.alive);
  const loads = health.sites.some((site) => site.own && ["joining", "emptied"].includes(site.state));
  const isFarAhead = (site) => !loads && site.state === "normal" && site["behind-ms"] > LARGE_LAG_MS;
  return health.sites
    .map((site) => ({ ...site, isSilent: !site.own && !answers(site.name), isFarAhead: isFarAhead(site) }))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

// Returns a text and a tone, or nothing if all is well.
export function sitesVerdict(sites) {
  const site = sites.find((each) => toneOf(each) === "bad") ?? sites.find((each) => toneOf(each) === "busy");
  if (!site) return undefined;
  const state = site.isFarAhead ? `ahead by ${time(site["behind-ms"])}` : site.state;
  const what = site.isSilent ? "silent" : lags(site) ? `lags by ${time(site["lag-ms"])}` : state;
  return [`Site ${site.name}: ${what}`, toneOf(site)];
}

export function showSites(sites) {
  const cellsOf = (site) => [
    site.own ? `${site.name} (here)` : site.name,
    html("span", { class: toneOf(site) }, site.state),
    String(site.nodes),
    String(site.copies),
    site.own ? "–" : time(site["lag-ms"]),
    site.own ? "–" : time(site["behind-ms"]),
    site.own || site.isSilent ? "–" : time(site["round-trip-ms"]),
    site.own ? "–" : size(site["waiting-bytes"]),
    site["home-of"].join(", ") || "–",
  ];
  byId("sites").hidden = sites.length === 0;
  byId("site-rows").replaceChildren(
    tableRow(["Site", "State", "Nodes", "Copies", "Lag", "Behind", "Round trip", "Waiting", "Home of"], "th", { scope: "col" }),
    ...sites.map((site) => tableRow(cellsOf(site))),
  );
}
