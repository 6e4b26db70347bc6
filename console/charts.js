// Requests, latency, memory and disk of the last hour, with a line for each member (DYN.USAGE).
import { call, plain } from "./client.js";
import { amount, byId, clock, duration, html, size } from "./text.js";

const HOUR_MS = 3_600_000;
// A node takes a sample every five seconds. A longer gap is a time when the member was down.
const GAP_MS = 8000;
const KINDS = [
  { title: "Requests a second", field: "commands-per-second", format: amount },
  { title: "Latency, 99th percentile", field: "p99-us", format: duration },
  { title: "Memory", field: "memory-bytes", format: size },
  { title: "Disk", field: "disk-bytes", format: size },
];

const samples = new Map();
let charts = null;

function makeChart({ title, format }) {
  const canvas = html("canvas", { role: "img", "aria-label": `${title}, by node. The table has the present values.` });
  byId("charts").append(html("div", { class: "card" }, html("h2", {}, title), html("div", { class: "plot" }, canvas)));
  const [color, lines] = ["#8391a7", "#8391a72b"];
  const ticks = (callback, maxTicksLimit) => ({ callback, maxTicksLimit, color, maxRotation: 0, includeBounds: false });
  return new Chart(canvas, {
    type: "line",
    data: { datasets: [] },
    options: {
      animation: false,
      parsing: false,
      maintainAspectRatio: false,
      interaction: { mode: "nearest", axis: "x", intersect: false },
      elements: { point: { radius: 0 }, line: { borderWidth: 1.8 } },
      scales: {
        x: { type: "linear", ticks: ticks(clock, 4), grid: { display: false, borderColor: lines } },
        y: { beginAtZero: true, suggestedMax: 5, ticks: ticks(format, 5), grid: { color: lines, drawBorder: false } },
      },
      plugins: {
        legend: { display: false },
        tooltip: {
          callbacks: {
            title: ([item]) => clock(item.parsed.x),
            label: (item) => `${item.dataset.label}: ${format(item.parsed.y)}`,
          },
        },
      },
    },
  });
}

export async function updateCharts(members) {
  const known = (member) => samples.get(member.id) ?? [];
  const replies = await call(members.map((member) => ["DYN.USAGE", member.id, known(member).at(-1)?.time ?? 0]));
  const lists = members.map((member, index) => [...known(member), ...plain(replies[index])]);
  // The node's clock counts, not the browser's.
  const end = Math.max(0, ...lists.map((list) => list.at(-1)?.time ?? 0)) || Date.now();
  samples.clear();
  members.forEach((member, index) => samples.set(member.id, lists[index].filter(({ time }) => time > end - HOUR_MS)));
  const begin = Math.min(end - 60_000, ...members.map((member) => known(member)[0]?.time ?? end));
  charts ??= KINDS.map(makeChart);
  charts.forEach((chart, kind) => {
    Object.assign(chart.options.scales.x, { min: begin, max: end });
    chart.data.datasets = members.map((member) => ({
      label: member.name,
      borderColor: member.colour,
      backgroundColor: member.colour,
      spanGaps: GAP_MS,
      pointRadius: known(member).length === 1 ? 2 : 0,
      data: known(member).map((sample) => ({ x: sample.time, y: sample[KINDS[kind].field] })),
    }));
    chart.update();
  });
}
