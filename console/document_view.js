// Shows a JSON document, or its part at a path. The JSON stays text, so no number is rounded.
import { guarded } from "./changes.js";
import { call, good, ReplyError } from "./client.js";
import { ask } from "./dialog.js";
import { documentEditor } from "./editors.js";
import { jsonNodes } from "./json.js";
import { sentenceOf } from "./problems.js";
import { button, counted, html, shown, size, visibleJson } from "./text.js";

const MOST_SHOWN_BYTES = 1 << 20;
const MOST_LISTED = 100;
const MOST_FETCHED_NAMES = 10_000;

// For a value that is too large to show: buttons that lead to its first children.
async function outline(opened, path, sizes) {
  const { key, db } = opened;
  const read = async (name) => (sizes.length === 1 ? good((await call([[name, key, path]], { db }))[0])?.[0] : null);
  const [members, items] = await Promise.all(["JSON.OBJLEN", "JSON.ARRLEN"].map(read));
  const names = members && members <= MOST_FETCHED_NAMES ? await read("JSON.OBJKEYS") : null;
  const steps = names?.slice(0, MOST_LISTED).map((name) => JSON.stringify(new TextDecoder().decode(name))) ?? [
    ...Array(Math.min(items ?? 0, MOST_LISTED)).keys(),
  ];
  const count = members ? ` It has ${counted(members, "member")}.` : items ? ` It has ${counted(items, "item")}.` : "";
  const stepButton = (step) => button(shown(step, { most: 30 }), () => opened.reload([`${path}[${step}]`]), "small");
  return [
    html("h3", {}, `This is over ${size(MOST_SHOWN_BYTES)}: choose a part of it.${count}`),
    html("div", { class: "choices" }, steps.map(stepButton)),
  ];
}

async function partView(opened, path) {
  const { key, db } = opened;
  const sizes = good((await call([["JSON.DEBUG", "MEMORY", key, path]], { db }))[0]) || [];
  if (sizes.length === 0) return [html("h3", {}, "Nothing matches this path.")];
  if (sizes.reduce((sum, bytes) => sum + bytes) > MOST_SHOWN_BYTES) return outline(opened, path, sizes);
  const read = ["JSON.GET", key, path];
  const reply = good((await call([read], { db }))[0]);
  if (reply === null) throw new Error("The key has expired, or was deleted.");
  const ifSame = (write) => guarded(opened, [[read, reply]], write);
  opened.deletion = () => ifSame(["DEL", key]);
  const matches = visibleJson(reply);
  const count = JSON.parse(matches).length;
  const text = count === 1 ? matches.slice(1, -1) : matches;
  const edit = () =>
    ask(opened, {
      question: "Change this value?",
      about: path,
      editors: [documentEditor(text)],
      command: (typed) => ifSame(["JSON.SET", key, path, typed]),
    });
  const title = count === 1 ? size(reply.length - 2) : counted(count, "match", "matches");
  return [
    html("div", { class: "bar" }, html("h3", {}, title), count === 1 ? button("Edit", edit, "small") : null),
    html("div", { class: "box" }, html("pre", { class: "data", tabindex: 0 }, jsonNodes(text))),
  ];
}

// The document's only page (key_view.js) is its path.
export async function documentView(opened) {
  const [path] = (opened.pages ??= ["$"]);
  const input = html("input", { value: path, pattern: "\\$.*", title: "A path begins with $.", spellcheck: false });
  const submit = (event) => (event.preventDefault(), opened.reload([input.value || "$"]));
  const parts = await partView(opened, path).catch((problem) => {
    if (!(problem instanceof ReplyError)) throw problem;
    return [html("p", { class: "error", role: "alert" }, sentenceOf(problem))];
  });
  const label = html("label", { class: "grows" }, "Path, such as $.items[0]", input);
  return html(
    "div",
    { id: "value" },
    html("form", { submit }, label, html("button", { class: "quiet" }, "Show")),
    parts,
  );
}
