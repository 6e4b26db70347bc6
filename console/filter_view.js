// Shows a Bloom filter's figures. A filter cannot list its items, so the user tests one at a time.
import { guarded } from "./changes.js";
import { call, good, plain } from "./client.js";
import { ask } from "./dialog.js";
import { bytesEditor } from "./editors.js";
import { sentenceOf } from "./problems.js";
import { button, counted, dataTable, html, size, unescaped } from "./text.js";

function itemTest({ key, db }) {
  const verdict = html("p", { role: "status" });
  const input = html("input", { spellcheck: false, autocapitalize: "off", input: () => verdict.replaceChildren() });
  async function submit(event) {
    event.preventDefault();
    const item = input.value;
    const sentence = await call([["BF.EXISTS", key, unescaped(item)]], { db })
      .then(([reply]) => (good(reply) ? "The filter probably has this item." : "The filter does not have this item."))
      .catch(sentenceOf);
    if (input.value === item) verdict.textContent = sentence;
  }
  const label = html("label", { class: "grows" }, "Item (\\xNN is a byte)", input);
  return [html("form", { submit }, label, html("button", { class: "quiet" }, "Test")), verdict];
}

export async function filterView(opened) {
  const { key, db } = opened;
  const info = plain((await call([["BF.INFO", key]], { db }))[0]);
  const count = info["Number of items inserted"];
  opened.deletion = () => guarded(opened, [[["BF.CARD", key], count]], ["DEL", key]);
  const add = () =>
    ask(opened, {
      question: "Add this item? It cannot be removed again.",
      editors: [bytesEditor("Item")],
      command: (item) => guarded(opened, [], ["BF.ADD", key, item]),
    });
  const figures = [
    info.Capacity.toLocaleString("en"),
    size(info.Size),
    info["Number of filters"],
    info["Expansion rate"] ?? "none",
  ];
  return html(
    "div",
    { id: "value" },
    html("div", { class: "bar" }, html("h3", {}, counted(count, "item")), button("Add", add, "small")),
    html("div", { id: "figures" }, dataTable(["Capacity", "Size", "Layers", "Expansion"], [figures])),
    itemTest(opened),
  );
}
