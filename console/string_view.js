// Shows a string, or its siblings and their merge.
import { FinalError, guarded } from "./changes.js";
import { call, good, plain, ReplyError } from "./client.js";
import { ask } from "./dialog.js";
import { bytesEditor, bytesView } from "./editors.js";
import { withNames } from "./members.js";
import { sentenceOf } from "./problems.js";
import { areEqual, button, html, joinBytes, moment, size, toBytes } from "./text.js";

const MOST_STRING_BYTES = 1 << 20;
const BEGINNING_BYTES = 20_000;

const view = (title, action, ...parts) =>
  html("div", { id: "value" }, html("div", { class: "bar" }, title, action), ...parts);
const valueBox = (bytes) => Object.assign(bytesView(bytes, MOST_STRING_BYTES), { tabIndex: 0 });

// A resolver can fail a read, while DYN.GET still shows the siblings. These errors have other causes.
const mayBeOfResolver = (reply) => reply instanceof ReplyError && !/^(NOPERM|WRONGTYPE|NOQUORUM)/.test(reply.message);

// Shows the reply of GET, where that is not the newest sibling.
function resolvedBox(reply) {
  const parts =
    reply instanceof ReplyError
      ? [html("p", { class: "error" }, `GET fails. ${sentenceOf(reply)}`)]
      : [html("p", { class: "hint" }, "GET shows"), valueBox(reply)];
  return html("div", { id: "resolved", class: "box" }, parts);
}

// The context names exactly the versions on the page. So a merge replaces no write that came since.
function siblingsView(opened, context, siblings, replyOfGet) {
  const showsFirst = replyOfGet instanceof Uint8Array && areEqual(replyOfGet, siblings[0].value);
  const readAt = performance.now();
  async function put(value, ttl) {
    // DYN.PUT alone would bring a deleted key back.
    const [, values] = good((await call([["DYN.GET", opened.key]], { db: opened.db }))[0]);
    if (!siblings.every((sibling) => values.some((now) => areEqual(now, sibling.value)))) {
      throw new FinalError("The siblings have changed since they were shown. Nothing was changed.");
    }
    const expiry = ttl < 0 ? [] : ["PX", Math.max(1, Math.round(ttl - (performance.now() - readAt)))];
    return ["DYN.PUT", opened.key, context, value, ...expiry];
  }
  const keep =
    ({ value, ttl }) =>
    () =>
      ask(opened, { question: "Drop the other siblings?", verb: "Drop them", command: () => put(value, ttl) });
  const boxes = siblings.map((sibling) =>
    html(
      "div",
      { class: "box sibling" },
      html("p", { class: "hint" }, sibling.origin),
      valueBox(sibling.value),
      button("Keep only this", keep(sibling), "small"),
    ),
  );
  const ttls = siblings.map(({ ttl }) => ttl);
  const merge = () =>
    ask(opened, {
      question: "Replace all siblings by this?",
      editors: [
        bytesEditor(
          "Value",
          joinBytes(siblings.flatMap(({ value }) => [toBytes("\n"), value]).slice(1)),
          opened.siblings,
        ),
      ],
      command: (value) => put(value, ttls.includes(-1) ? -1 : Math.max(...ttls)),
    });
  return view(
    html(
      "h3",
      { class: "busy" },
      `${siblings.length} siblings: none of these writes has seen the others.`,
      showsFirst ? " GET shows the first." : null,
    ),
    button("Merge", merge, "small"),
    html("div", { class: "beside" }, boxes),
    showsFirst ? null : resolvedBox(replyOfGet),
  );
}

function siblingOf(value, details, ttl) {
  const detail = Array.isArray(details) && details.find((one) => one.get("value") && areEqual(one.get("value"), value));
  if (!detail) return { value, ttl: Math.max(-1, good(ttl)), origin: "" };
  return {
    value,
    ttl: detail.get("ttl"),
    origin: `${withNames(plain(detail.get("node")))}, ${moment(detail.get("time"))}`,
  };
}

export async function stringView(opened) {
  const { key, db } = opened;
  const reads = [
    ["STRLEN", key],
    ["GETRANGE", key, 0, BEGINNING_BYTES - 1],
  ];
  const replies = await call(reads, { db });
  const [length, start] = replies.some(mayBeOfResolver) ? [] : replies.map(good);
  if (length > MOST_STRING_BYTES) {
    opened.deletion = guarded(
      opened,
      [
        [reads[0], length],
        [reads[1], start],
      ],
      ["DEL", key],
    );
    const title = `The beginning of ${size(length)}. The console edits up to ${size(MOST_STRING_BYTES)}.`;
    return view(html("h3", {}, title), null, html("div", { class: "box" }, valueBox(start)));
  }
  const [value, versions, details, ttl] = await call(
    [
      ["GET", key],
      ["DYN.GET", key],
      ["DYN.SIBLINGS", key],
      ["PTTL", key],
    ],
    { db },
  );
  const hasSiblings = Array.isArray(versions) && versions[1].length > 1;
  if (!hasSiblings || !mayBeOfResolver(value)) {
    if (good(value) === null) throw new Error("The key has expired, or was deleted.");
    opened.deletion = ["DELIFEQ", key, value];
  }
  opened.siblings = hasSiblings ? versions[1] : [value];
  if (hasSiblings) {
    return siblingsView(
      opened,
      versions[0],
      versions[1].map((one) => siblingOf(one, details, ttl)),
      value,
    );
  }
  const edit = () =>
    ask(opened, {
      question: "Change this value?",
      editors: [bytesEditor("Value", value)],
      command: (typed) => ["SET", key, typed, "IFEQ", value, "KEEPTTL"],
    });
  return view(
    html("h3", {}, size(value.length)),
    button("Edit", edit, "small"),
    html("div", { class: "box" }, valueBox(value)),
  );
}
