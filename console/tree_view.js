// Shows a KeyTree. It asks for the type and the expiry of only those keys that show.
import { call } from "./client.js";
import { areInConflict, Conflicts } from "./conflicts.js";
import { entriesOf, KeyTree } from "./key_tree.js";
import { shortTypeName } from "./key_types.js";
import { openKey } from "./key_view.js";
import { button, byId, counted, fromBinary, html, shown, timeSpan, toBinary } from "./text.js";

const ROWS = 100;

const label = (name, parent) =>
  html("span", { class: "data" }, shown(fromBinary(name.slice(parent.prefix.length) || name), { most: 200 }));

const newMark = () => html("span", { class: "conflict marked busy", hidden: "" });
const showMark = (row, text) => Object.assign(row.firstChild.children[1], { hidden: !text, textContent: text });

export class TreeView {
  tree = new KeyTree();
  conflicts = new Conflicts();
  // The keys that have left the tree since the search asked for its next page, which may list them.
  dropped = new Set();
  // By a key's name, or by a folder. A row stays the same element while the tree grows.
  #rows = new Map();
  #unasked = [];

  // `narrow` searches for one prefix. `onChange` hears that a key or its mark has come or gone.
  // Unless `type` is empty, the tree has only keys of that type. With `onlyConflicts`, it has only
  // keys in conflict, and so needs no marks.
  constructor({ db, type, onlyConflicts }, narrow, onChange) {
    Object.assign(this, { db, type, onlyConflicts, narrow, onChange });
  }

  get hasMarks() {
    return !this.onlyConflicts && ["", "string"].includes(this.type);
  }

  draw() {
    const focused = document.activeElement;
    byId("found").replaceChildren(...this.#rowsOf(this.tree.root));
    if (byId("found").contains(focused)) focused.focus({ preventScroll: true });
    this.#askForFacts(this.#unasked.splice(0));
  }

  open(key, ifThere = false) {
    const name = toBinary(key);
    const onRead = ({ type, ttl, siblings }) => {
      const count = this.tree.root.count;
      // It stays undefined for a string that is too large, or that did not load.
      const isInConflict = type === "string" ? siblings && areInConflict(siblings) : false;
      const belongs = this.onlyConflicts ? isInConflict : ["", type].includes(this.type);
      if (type === "none" || (this.onlyConflicts && isInConflict === false)) {
        this.tree.remove(name);
        this.dropped.add(name);
      } else if (ifThere && belongs) this.tree.add(name);
      const marks = this.hasMarks && isInConflict !== undefined && this.conflicts.set(name, isInConflict);
      if (marks || count !== this.tree.root.count) this.onChange();
      this.#showFacts(name, type, ttl);
      byId("found").querySelector("[aria-current]")?.removeAttribute("aria-current");
      this.#rows.get(name)?.firstChild.setAttribute("aria-current", "true");
      this.current = name;
    };
    return openKey(key, this.db, { onRead, ifThere, openOther: (other) => this.open(other, true) });
  }

  #rowsOf(folder) {
    const entries = entriesOf(folder);
    const most = folder.mostRows ?? ROWS;
    const rows = entries
      .slice(0, most)
      .map((entry) =>
        typeof entry === "string" ? this.#keyRow(entry, folder) : this.#folderRow(entry, folder, entries.length === 1),
      );
    const link = (text, click) => html("li", {}, button(text, click, "link"));
    if (entries.length > most) {
      rows.push(
        link(
          `Show more of ${entries.length.toLocaleString("en")}`,
          () => ((folder.mostRows = most + ROWS), this.draw()),
        ),
      );
    }
    if (folder.unlisted > 0)
      rows.push(html("li", { class: "hint" }, `${counted(folder.unlisted, "more key")}: type more of the name.`));
    if (folder.prefix && (folder.unlisted > 0 || !this.isWhole))
      rows.push(link("Search only here", () => this.narrow(folder.prefix)));
    return rows;
  }

  #row(entry, make) {
    if (!this.#rows.has(entry)) this.#rows.set(entry, make());
    return this.#rows.get(entry);
  }

  #keyRow(name, parent) {
    const row = this.#row(name, () => {
      this.#unasked.push(name);
      const parts = [html("span"), newMark(), html("span", { class: "hint" }), html("span", { class: "type" })];
      return html(
        "li",
        {},
        button(parts, () => this.open(fromBinary(name)), "key"),
      );
    });
    row.firstChild.firstChild.replaceWith(label(name, parent));
    showMark(row, this.conflicts.has(name) ? "conflict" : "");
    return row;
  }

  #folderRow(folder, parent, isAlone) {
    const isOpen = () => folder.isOpen ?? (isAlone || Boolean(this.current?.startsWith(folder.prefix)));
    const toggle = ({ currentTarget }) => ((folder.isOpen = currentTarget.ariaExpanded !== "true"), this.draw());
    const row = this.#row(folder, () =>
      html(
        "li",
        {},
        button([label(folder.prefix, parent), newMark(), html("span", { class: "hint" })], toggle, "folder"),
        html("ul"),
      ),
    );
    row.firstChild.ariaExpanded = isOpen();
    const conflicts = this.conflicts.countIn(folder.prefix);
    showMark(row, conflicts > 0 ? counted(conflicts, "conflict") : "");
    row.firstChild.lastChild.textContent = folder.count.toLocaleString("en") + (this.isWhole ? "" : "+");
    row.lastChild.replaceChildren(...(isOpen() ? this.#rowsOf(folder) : []));
    return row;
  }

  #showFacts(name, type, ttl) {
    const [, , expiry, kind] = this.#rows.get(name)?.firstChild.children ?? [];
    if (!kind) return;
    expiry.textContent = ttl >= 0 ? timeSpan(ttl, true) : "";
    kind.textContent = kind.dataset.type =
      type === "none" ? "gone" : typeof type === "string" ? shortTypeName(type) : "";
  }

  async #askForFacts(names) {
    if (names.length === 0) return;
    const commands = names.map(fromBinary).flatMap((key) => [
      ["TYPE", key],
      ["PTTL", key],
    ]);
    // The names are of use without these. Opening a key tells what is wrong.
    const replies = await call(commands, { db: this.db }).catch(() => []);
    names.forEach((name, index) => this.#showFacts(name, replies[2 * index], replies[2 * index + 1]));
  }
}
