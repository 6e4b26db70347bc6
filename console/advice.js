// Says what the ring needs, in the words of `cartwheelctl status`, and which figures are not well.
import { withNames } from "./members.js";
import { optionAdvice } from "./options.js";
import { outageAdvice, outagesOf } from "./outages.js";
import { sitesAdvice } from "./sites.js";
import { strictAdvice } from "./strict.js";
import { byId, duration, html, size, timeSpan } from "./text.js";

const WRONG_CLOCK_MS = 1000;
// The alert CartwheelSlowCommands has the same limit.
const SLOW_US = 250_000;
// `cartwheelctl status` and the alert CartwheelResolverFails have the same limit.
const RECENT_RESOLVER_FAILURE_MS = 10 * 60_000;

export const hasWrongClock = (member) => member.alive && Math.abs(member["clock-skew"]) > WRONG_CLOCK_MS;

const FIGURES = {
  "p99-us": (vitals) => vitals["p99-us"] > SLOW_US && "busy",
  "memory-bytes": (vitals) => vitals.full && !vitals["disk-bytes"] && "bad",
  "disk-free-bytes": (vitals) =>
    vitals["disk-bytes"] > 0 && (vitals.full ? "bad" : vitals["disk-free-bytes"] < vitals["disk-bytes"] / 9 && "busy"),
  hints: (vitals) => vitals.hints > 0 && "busy",
};

// Returns "busy" or "bad" if this vital of a live member is not well.
export const toneOfFigure = (member, field) => FIGURES[field]?.(member.vitals) || undefined;

// Each list has rows of a condition, a text and a tone.
function memberAdvice(member) {
  const { name, vitals } = member;
  if (!member.alive) {
    return [
      [
        true,
        `${name} is down: start it. If its disk is lost, start an empty node, and run ` +
          `\`cartwheelctl replace ${name} NEW\`. If it is gone for good, run \`cartwheelctl remove ${name}\`.`,
      ],
    ];
  }
  return [
    [vitals.full, `${name} is full: free its disk, or raise its maxmemory.`],
    [vitals["certificate-expired"], `A certificate of ${name} has expired: renew its file. That node's log names it.`],
    [
      member.state === "misses a node",
      `${name} does not reach all live nodes: run \`cartwheelctl status\` there, and check the firewall.`,
      "busy",
    ],
    [
      hasWrongClock(member),
      `The clock of ${name} is ${timeSpan(Math.abs(member["clock-skew"]))} off: mend its time service.`,
    ],
    [
      toneOfFigure(member, "disk-free-bytes") === "busy",
      `${name} has only ${size(vitals["disk-free-bytes"])} free: enlarge its disk, or add a node.`,
      "busy",
    ],
    [
      toneOfFigure(member, "p99-us"),
      `One in 100 requests of ${name} takes ${duration(vitals["p99-us"])}: see the page Trouble.`,
      "busy",
    ],
    [
      Date.now() - (vitals["resolver-last-failure"] ?? 0) <= RECENT_RESOLVER_FAILURE_MS,
      `A resolver failed on ${name} in the last ${timeSpan(RECENT_RESOLVER_FAILURE_MS)}. ` +
        "The error of the read names its function: correct that, and send DYN.RESOLVER SET again.",
      "busy",
    ],
  ];
}

const ringAdvice = (health, status) => [
  [
    health["partitions-short"],
    `${health["partitions-short"]} of ${health.partitions} partitions have too few live replicas, ` +
      `and ${health["partitions-below-quorum"]} lack a quorum: stop no other node.`,
  ],
  [health["not-ready"], `This node is not ready: ${health["not-ready"]}.`],
  ...health["silent-imports"].map((source) => [
    true,
    `The import from ${source} is silent, and its databases keep their expired keys: ` +
      "run that `cartwheelctl import` again with `--follow`, or end it with `--detach`.",
  ]),
  [status["foreign-rings"],
    "This node has met another ring of this name: see its log. Correct the seeds, or remove a site that is apart."],
];

function crossSlotAdvice(members) {
  const names = new Map(members.map(({ name, vitals }) => [vitals["cross-slot-db"] ?? -1, name]));
  names.delete(-1);
  return [...names].map(([db, name]) => [
    `A client of ${name} got -CROSSSLOT in database ${db}, which is spread: ` +
      `if its program expects a single Redis, run \`cartwheelctl layout ${db} together\`.`,
    "busy",
  ]);
}

// For each unsharded database that fills nodes beside idle ones: its number, and their names.
export function crowdingOf(members) {
  const names = new Map();
  for (const { alive, name, vitals } of members) {
    const db = vitals["crowding-db"] ?? -1;
    if (alive && db >= 0) names.set(db, [...(names.get(db) ?? []), name]);
  }
  return [...names];
}

const crowdingAdvice = ([db, names]) => [
  `Database ${db} is unsharded and fills ${names.join(", ")}, while other nodes have room. ` +
    "A cache then evicts keys, and a store refuses writes; more nodes do not help. Give its replicas more room, " +
    `or shard it if its clients allow that: \`cartwheelctl layout ${db} sharded\` needs it empty (see docs/layout.md).`,
  "busy",
];

let shownAdvice = "";

export function showAdvice(members, health, status, sites) {
  // One sentence covers a silent site.
  const heard = members.filter((member) => !sites.some((site) => site.isSilent && site.name === member.site));
  const rows = [...heard.flatMap(memberAdvice), ...ringAdvice(health, status)].filter(([holds]) => holds);
  const unexplained = health.strict.filter((row) => !outagesOf(health).some(({ db }) => db === row.db));
  const advice = [
    ...rows.map((row) => row.slice(1)),
    ...outageAdvice(heard, health),
    ...strictAdvice(unexplained),
    ...sitesAdvice(sites),
    ...optionAdvice(health),
    ...crowdingOf(heard).map(crowdingAdvice),
    ...crossSlotAdvice(heard),
  ];
  // Drawing the same again would drop the selection of a user who copies a command.
  if (shownAdvice === (shownAdvice = JSON.stringify(advice))) return;
  const pieces = (text) => text.split("`").map((piece, index) => (index % 2 ? html("code", {}, piece) : piece));
  byId("advice").hidden = advice.length === 0;
  byId("advice-list").replaceChildren(
    ...advice.map(([text, tone = "bad"]) => html("li", { class: tone }, html("span", {}, pieces(withNames(text))))),
  );
}
