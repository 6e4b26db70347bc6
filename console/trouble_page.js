// The page of trouble: the slow logs and the clients of all nodes.
import { call, plain, ReplyError, troubleOf } from "./client.js";
import { dotOf, setMembers } from "./members.js";
import { refusalsIn, sentenceOf } from "./problems.js";
import { button, byId, counted, dataTable, duration, html, moment, shown, size, timeSpan } from "./text.js";

const ROWS = 25;
const MORE_ROWS = 200;
// A browser opens six connections to a host. Silent nodes must leave some for the other pages.
const MOST_AT_ONCE = 4;
const STATES = { b: "blocked", P: "subscribed", x: "in MULTI", O: "monitors", t: "tracks keys" };

// For each member: its `slow` commands and `clients`, or a `problem`.
let reports = [];

const slowCommand = ([, seconds, us, words, address, name]) => ({
  weight: us,
  cells: [
    duration(us),
    words.map((word) => shown(word, { most: 200 })).join(" "),
    `${shown(name)} ${shown(address)}`.trim(),
    moment(1000 * seconds),
  ],
});

function client(line) {
  const facts = Object.fromEntries(line.split(" ").map((pair) => pair.split(/=(.*)/, 2)));
  const state = [...facts.flags]
    .map((flag) => STATES[flag])
    .filter(Boolean)
    .join(", ");
  return {
    weight: Number(facts["tot-mem"]),
    cells: [
      `${facts.name} ${facts.addr}`.trim(),
      facts.user,
      facts.db,
      facts.cmd === "NULL" ? "–" : facts.cmd.replace("|", " "),
      state || "–",
      timeSpan(1000 * facts.idle, true),
      timeSpan(1000 * facts.age, true),
      size(Number(facts["tot-mem"])),
    ],
  };
}

const TABLES = [
  {
    id: "slow",
    noun: "slow command",
    order: "the slowest first",
    titles: ["Took", "Command", "Client", "When"],
    data: [1, 2],
  },
  {
    id: "clients",
    noun: "client",
    order: "the largest first",
    data: [0, 1, 3],
    titles: ["Client", "User", "Database", "Last command", "State", "Idle", "Age", "Memory"],
  },
];

function showTable(table) {
  const wanted = byId("trouble-filter").value.trim().toLowerCase();
  const rows = reports
    .flatMap((report) => (report[table.id] ?? []).map((row) => ({ ...row, member: report.member })))
    .filter(({ member, cells }) => [member.name, ...cells].join(" ").toLowerCase().includes(wanted))
    .sort((a, b) => b.weight - a.weight);
  const most = table.most ?? ROWS;
  const cellsOf = ({ member, cells }) => [
    html("span", { class: "whole" }, dotOf(member), member.name),
    ...cells.map((cell, index) => html("span", { class: table.data.includes(index) ? "data" : "whole" }, cell)),
  ];
  const more = () => ((table.most = most + MORE_ROWS), showTable(table));
  const title = reports.some((report) => report[table.id])
    ? counted(rows.length, table.noun) + (rows.length > 1 ? `, ${table.order}` : "")
    : `No node has shown its ${table.noun}s`;
  byId(table.id).replaceChildren(
    html("h2", {}, title),
    ...(rows.length > 0 ? [dataTable(["Node", ...table.titles], rows.slice(0, most).map(cellsOf))] : []),
    ...(rows.length > most ? [button("Show more", more, "small")] : []),
  );
}

function showTrouble() {
  const summary = ({ slow, clients }) => [
    slow && counted(slow.length, "slow command"),
    clients && counted(clients.length, "client"),
  ];
  byId("trouble-nodes").replaceChildren(
    ...reports.map((report) =>
      html(
        "li",
        {},
        dotOf(report.member),
        `${report.member.name}: `,
        summary(report).filter(Boolean).join(", "),
        " ",
        html("span", { class: report.problem ? "bad" : "hint" }, report.problem ?? "asking…"),
      ),
    ),
  );
  TABLES.forEach(showTable);
}

async function fill(report, ownId) {
  const { id, alive } = report.member;
  try {
    if (!alive) throw new Error("It is down.");
    const replies = await (id === ownId
      ? call([
          ["SLOWLOG", "GET", 128],
          ["CLIENT", "LIST"],
        ])
      : troubleOf(id));
    const [slow, clients] = replies.map((reply) => (reply instanceof ReplyError ? null : reply));
    report.slow = slow?.map(slowCommand);
    report.clients = clients?.split("\n").filter(Boolean).map(client);
    report.problem = refusalsIn(replies).join(" ");
  } catch (problem) {
    report.problem = sentenceOf(problem);
  }
  if (reports.includes(report)) showTrouble();
}

export async function refreshTrouble() {
  const own = (reports = []);
  try {
    const [health, nodes] = (await call([["DYN.HEALTH"], ["DYN.NODES"]])).map(plain);
    if (reports !== own) return;
    own.push(...setMembers(nodes, health).map((member) => ({ member })));
    showTrouble();
    const waiting = [...own];
    const work = async () => {
      while (reports === own && waiting.length > 0) await fill(waiting.shift(), health.id);
    };
    await Promise.all(Array.from({ length: MOST_AT_ONCE }, work));
  } catch (problem) {
    if (reports !== own) return;
    showTrouble();
    byId("trouble-nodes").append(html("li", { class: "error" }, sentenceOf(problem)));
  }
}

byId("trouble-form").addEventListener("submit", (event) => (event.preventDefault(), refreshTrouble()));
byId("trouble-filter").addEventListener("input", () => TABLES.forEach(showTable));
