// Turns two samples of each node's counters into its load, and adds the nodes up. All figures are
// per second. ctl/top/ring_load.cc has the same rules.
import { ReplyError } from "./client.js";
import { refusalsIn } from "./problems.js";
import { toBinary } from "./text.js";

const ROWS = 10;
// A tracking of hot keys that has run for less than this since the last sample says too little.
const LEAST_TRACKED_MS = 500;

// Reads such as "a=1 b=2".
const pairsIn = (text, separator, sign = /=(.*)/) =>
  Object.fromEntries(text.split(separator).map((pair) => pair.split(sign, 2)));

// Takes the replies of `loadOf`. What the node has refused is missing, and `gaps` says why.
export function sampleOf(replies) {
  const [slow, clients, info, hot] = replies.map((reply) => (reply instanceof ReplyError ? undefined : reply));
  const lines = clients?.split("\n").filter(Boolean).map((line) => pairsIn(line, " "));
  return {
    ms: performance.now(),
    slow: slow ?? [],
    clients: lines && new Map(lines.map((facts) => [facts.id, facts])),
    info: info && pairsIn(info, "\n", /:(.*)/),
    hot: hot?.[0],
    gaps: refusalsIn(replies.filter((reply) => !/in progress/.test(reply?.message))),
    refuses: { slow: !slow, clients: !clients, commands: !info, nodes: !info, keys: hot === undefined },
  };
}

// A counter that has fallen has begun anew, after a restart or CONFIG RESETSTAT.
const ratesOf = (before, after, ms) => (name) => {
  const [first, last] = [Number(before?.[name] ?? 0), Number(after[name] ?? 0)];
  return (1000 * (last >= first ? last - first : last)) / ms;
};

const amountsOf = (list = []) =>
  new Map(list.flatMap((key, index) => (index % 2 ? [] : [[toBinary(key), Number(list[index + 1])]])));

// Returns nothing if the samples say too little.
function keysBetween(first, last) {
  if (!last) return [];
  const start = (hot) => hot?.get("collection-start-time-unix-ms");
  const earlier = start(first) === start(last) ? first : undefined;
  const ms = last.get("collection-duration-ms") - (earlier?.get("collection-duration-ms") ?? 0);
  if (ms < LEAST_TRACKED_MS) return last.get("tracking-active") || first?.get("tracking-active") ? undefined : [];
  const scale = (1000 * last.get("sample-ratio")) / ms;
  return Object.entries({ bytes: "by-net-bytes", us: "by-cpu-time-us" }).flatMap(([figure, list]) => {
    const [before, after] = [amountsOf(earlier?.get(list)), amountsOf(last.get(list))];
    // A key that has entered a full list may have had as much as that list's last key.
    const unlisted = before.size >= after.size ? Math.min(...before.values()) : 0;
    return [...after]
      .map(([name, amount]) => ({ name, [figure]: scale * (amount - (before.get(name) ?? unlisted)) }))
      .filter((key) => key[figure] > 0);
  });
}

function clientsBetween(first, last, ms) {
  if (!first || !last) return [];
  return [...last.values()].map((facts) => {
    const rate = ratesOf(first.get(facts.id), facts, ms);
    return { facts, commands: rate("tot-cmds"), bytesIn: rate("tot-net-in"), bytesOut: rate("tot-net-out") };
  });
}

function commandsBetween(first, last, ms) {
  return Object.keys(last)
    .filter((field) => field.startsWith("cmdstat_"))
    .map((field) => {
      const rate = ratesOf(pairsIn(first[field] ?? "", ","), pairsIn(last[field], ","), ms);
      const name = field.replace("cmdstat_", "").replace("|", " ").toUpperCase();
      return { name, commands: rate("calls"), us: rate("usec") };
    });
}

const NODE_FIELDS = {
  commands: "total_commands_processed",
  bytesIn: "total_net_input_bytes",
  bytesOut: "total_net_output_bytes",
  hits: "keyspace_hits",
  misses: "keyspace_misses",
  evictions: "evicted_keys",
};

// `previous` is this node's last load, if it has one.
export function loadBetween(first, last, previous) {
  const ms = last.ms - first.ms;
  const hasInfo = first.info && last.info;
  const rate = ratesOf(first.info, last.info, ms);
  return {
    keys: keysBetween(first.hot, last.hot) ?? previous?.keys ?? [],
    clients: clientsBetween(first.clients, last.clients, ms),
    commands: hasInfo ? commandsBetween(first.info, last.info, ms) : [],
    nodes: hasInfo ? [Object.fromEntries(Object.entries(NODE_FIELDS).map(([name, field]) => [name, rate(field)]))] : [],
    slow: last.slow.map(([, seconds, us, words, address, name]) => ({ seconds, us, words, address, name })),
  };
}

const greatest = (rows, figure, most = ROWS) => [...rows].sort((a, b) => b[figure] - a[figure]).slice(0, most);

export const totalOf = (rows, figure) => rows.reduce((sum, row) => sum + (row[figure] ?? 0), 0);

function addedByName(rows, ...figures) {
  const sums = new Map();
  for (const row of rows) {
    const both = [row, sums.get(row.name) ?? {}];
    const totals = figures.map((figure) => [figure, totalOf(both, figure)]);
    sums.set(row.name, { name: row.name, ...Object.fromEntries(totals) });
  }
  return [...sums.values()];
}

// Takes a `member` and its `load` for each node. Each list has the busiest first.
export function ringLoad(reports) {
  const all = (kind) => reports.flatMap(({ member, load }) => (load?.[kind] ?? []).map((row) => ({ ...row, member })));
  const isBusy = (row) => row.commands > 0;
  const keys = greatest(greatest(addedByName(all("keys"), "bytes", "us"), "us", Infinity), "bytes", Infinity);
  return {
    keys: [...keys.slice(0, ROWS / 2), ...greatest(keys.slice(ROWS / 2), "us", ROWS / 2)],
    clients: greatest(all("clients").filter(isBusy), "commands"),
    commands: greatest(addedByName(all("commands").filter(isBusy), "commands", "us"), "commands"),
    nodes: greatest(all("nodes"), "commands", Infinity),
    slow: greatest(all("slow"), "seconds"),
  };
}
