// The question before each change of a key. If the change fails, the dialog keeps what was typed.
import { change, FinalError } from "./changes.js";
import { sentenceOf } from "./problems.js";
import { button, byId, html, shown } from "./text.js";

// What was typed for the last change that failed. The same question offers it again.
let draft = null;

// `opened` is the key (key_view.js). `command` gets what the editors have read, and returns the change.
// After a success, `done` gets the same values.
export function ask(opened, options) {
  const {
    question,
    about = null,
    subject = `${shown(opened.key, { most: 300 })}${about === null ? "" : ` › ${shown(about, { most: 300 })}`}`,
    verb = "Save",
    editors = [],
    command,
    done = () => opened.reload(),
  } = options;
  const dialog = byId("dialog");
  const topic = [opened.db, subject, question].join();
  const error = html("p", { class: "error", role: "alert" });
  const confirm = html("button", { id: "confirm", class: editors.length > 0 ? "" : "danger" }, verb);
  // A double click must not confirm the warning that its first click has caused.
  confirm.onclick = (event) => event.detail < 2;
  const cancel = button("Cancel", () => dialog.close());

  async function submit(event) {
    event.preventDefault();
    confirm.disabled = cancel.disabled = true;
    error.textContent = "";
    try {
      const values = editors.map((editor) => editor.read());
      await change(opened, await command(...values));
      draft = null;
      if (!form.isConnected) return;
      dialog.close();
      done(...values);
    } catch (problem) {
      if (!form.isConnected) return;
      draft = { topic, texts: editors.map((editor) => editor.draft()) };
      error.textContent = sentenceOf(problem);
      confirm.disabled = problem instanceof FinalError;
      cancel.disabled = false;
      if (confirm.disabled) opened.reload();
      if (!dialog.open) dialog.showModal();
    }
  }

  const texts = draft?.topic === topic ? draft.texts : [];
  const restore = () => editors.forEach((editor, index) => editor.restore(texts[index]));
  const form = html(
    "form",
    { submit },
    html("h2", { id: "question" }, question),
    html("p", { class: "data" }, subject),
    editors.map(({ label }) => label),
    error,
    html(
      "div",
      { class: "actions" },
      texts.length > 0 ? button("Restore what I typed", restore) : null,
      cancel,
      confirm,
    ),
  );
  dialog.oncancel = () => !cancel.disabled;
  dialog.replaceChildren(form);
  dialog.showModal();
}
