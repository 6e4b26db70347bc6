// While this page's node is gone, names the consoles of the other members.
import { otherConsoles } from "./client.js";
import { byId, html } from "./text.js";

let shownLinks = "";

export function showOtherConsoles(isGone) {
  const urls = isGone ? otherConsoles().toSorted((a, b) => a.localeCompare(b, "en", { numeric: true })) : [];
  // Drawing the same again would take the focus from a link.
  if (shownLinks === (shownLinks = [location.hash, ...urls].join())) return;
  byId("elsewhere").hidden = urls.length === 0;
  byId("consoles").replaceChildren(...urls.map((url) => html("li", {}, html("a", { href: url + location.hash }, url))));
}
