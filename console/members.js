// The ring's members as the console last saw them, with the names and colours that all pages use.
import { html } from "./text.js";

const COLOURS = ["#4c9ffe", "#2fc9a0", "#f5b23c", "#b18cff", "#f37cc0", "#3cc8e6", "#a3c93a", "#ff9662"];

// A member keeps its colour when others come and go.
const colours = new Map();
let members = [];

const compare = (a, b) => a.localeCompare(b, "en", { numeric: true });
export const inSite = (nodes, site) => nodes.filter((node) => node.site === site);

function colourOf(id) {
  const index = colours.size;
  if (!colours.has(id)) colours.set(id, COLOURS[index] ?? `hsl(${(index * 137) % 360}, 60%, 58%)`);
  return colours.get(id);
}

// Returns its name and its tone. `down` counts within its site, as `misses` does.
function stateOf(node, vitals, down) {
  if (!node.alive) return ["down", "bad"];
  if (vitals.full) return ["full", "bad"];
  if (vitals["certificate-expired"]) return ["certificate expired", "bad"];
  if (vitals.misses > down) return ["misses a node", "busy"];
  if (node.status !== "normal") return [node.status, "busy"];
  if (vitals["to-fetch"]) return ["fetching", "busy"];
  return vitals["catches-up"] ? ["catching up", "busy"] : ["up", "good"];
}

// Takes the replies of DYN.NODES and DYN.HEALTH.
export function setMembers(nodes, health) {
  const hasOneHost = new Set(nodes.map((node) => node.host)).size === 1;
  members = nodes
    .map((node) => ({ ...node, name: `${node.host}:${node.port}` }))
    .sort((a, b) => compare(a.site, b.site) || compare(a.name, b.name))
    .map((node) => {
      const vitals = health.members[node.id] ?? {};
      const [state, tone] = stateOf(node, vitals, inSite(nodes, node.site).filter(({ alive }) => !alive).length);
      const lastPart = /^[\d.]+$/.test(node.host) ? node.host.replace(/.*\./, ".") : node.host.split(".")[0].slice(-8);
      return { ...node, vitals, state, tone, colour: colourOf(node.id), short: hasOneHost ? `:${node.port}` : lastPart };
    });
  return members;
}

export function dotOf(member) {
  const dot = html("span", { class: "dot" });
  dot.style.background = member.colour;
  return dot;
}

// Replaces the members' ids in a text by their addresses.
export const withNames = (text) => members.reduce((named, { id, name }) => named.replaceAll(id, name), text);
