// The ring as a picture. The rim has the slots, clockwise from the top, with a band for each replica.
// The members stand inside it.
import { svg } from "./text.js";

const SLOTS = 16384;
const RIM = 196;
const RIM_WIDTH = 54;

function at(turns, radius) {
  const angle = 2 * Math.PI * turns;
  return [radius * Math.sin(angle), -radius * Math.cos(angle)].map((value) => value.toFixed(2));
}

// In two halves, because one arc cannot be a whole circle.
function arc(first, last, radius) {
  const gap = Math.min(10, (last + 1 - first) / 8);
  const [from, to] = [(first + gap) / SLOTS, (last + 1 - gap) / SLOTS];
  const half = (turns) => `A${radius} ${radius} 0 0 1 ${at(turns, radius)}`;
  return `M${at(from, radius)}${half((from + to) / 2)}${half(to)}`;
}

function bands(member, runs) {
  const count = Math.max(...runs.map(([, , replicas]) => replicas.length), 1);
  // The first replica's band is twice as wide as the others.
  const unit = RIM_WIDTH / (count + 1);
  return Array.from({ length: count }, (_, rank) => {
    const width = rank === 0 ? 2 * unit : unit;
    const radius = RIM - (rank === 0 ? unit : (rank + 1.5) * unit);
    const own = runs.filter(([, , replicas]) => replicas[rank] === member.id);
    return svg("path", {
      class: member.alive ? "arc" : "arc down",
      d: own.map(([first, last]) => arc(first, last, radius)).join(""),
      stroke: member.colour,
      "stroke-width": width - 2.5,
      "stroke-opacity": Math.max(0.3, 1 - 0.3 * rank),
    });
  });
}

const gains = (member) => member.alive && member.vitals["to-fetch"] > 0;

// A large ring shows only the links that tell something.
function links(members, places) {
  return members.flatMap((one, index) =>
    members.slice(index + 1).map((other) => {
      const [from, to] = gains(one) ? [other, one] : [one, other];
      const kind = !one.alive || !other.alive ? "down" : gains(to) ? "flows" : "";
      if (members.length > 12 && kind !== "flows") return null;
      return svg("path", { class: `link ${kind}`, d: `M${places.get(from)}L${places.get(to)}` });
    }),
  );
}

function hub(member, place, radius) {
  const hasRoom = radius >= 20;
  return svg(
    "g",
    { class: member.alive ? "hub" : "hub down", transform: `translate(${place})` },
    svg("title", {}, `${member.name}: ${member.state}`),
    svg("circle", { r: radius, stroke: member.colour }),
    hasRoom ? svg("text", { y: -4 }, member.short) : null,
    hasRoom ? svg("text", { y: 8, class: "state" }, member.state) : null,
  );
}

let drawn = "";

// `runs` is the reply of DYN.RING.
export function drawWheel(picture, members, runs) {
  // Drawing the same again would restart the animation, and drop the pointer's highlight.
  const facts = JSON.stringify([members.map((member) => [member.id, member.name, member.state, gains(member)]), runs]);
  if (facts === drawn) return;
  drawn = facts;
  const radius = Math.min(29, 280 / members.length);
  const circle = members.length === 1 ? 0 : RIM - RIM_WIDTH - 16 - radius;
  const places = new Map(members.map((member, index) => [member, at(index / members.length, circle)]));
  picture.setAttribute("aria-label", members.map((member) => `${member.name} is ${member.state}`).join(", "));
  picture.replaceChildren(
    svg("g", {}, links(members, places)),
    ...members.map((member) => svg("g", { class: "member" }, bands(member, runs), hub(member, places.get(member), radius))),
  );
}
