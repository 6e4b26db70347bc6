// Starts the console: the login, the choice of a page, and the regular look at the ring.
import { call, isLoggedIn, setLogin, wasLetIn } from "./client.js";
import "./command_page.js";
import { enterKeys } from "./keys_page.js";
import { refreshRing } from "./ring_page.js";
import { byId } from "./text.js";
import { refreshTop } from "./top_page.js";
import { refreshTrouble } from "./trouble_page.js";

const REFRESH_MS = 2000;
const PAGES = ["ring", "keys", "top", "trouble", "command"];

const asksForLogin = () => !byId("login").hidden;
let refreshing = null;

function refresh() {
  if (asksForLogin() || document.hidden || document.body.hidden) return;
  refreshing ??= Promise.all([refreshRing(), byId("page-top").hidden || refreshTop()]).finally(() => (refreshing = null));
}

function showPage() {
  const page = PAGES.find((name) => location.hash === `#${name}`) ?? PAGES[0];
  for (const name of PAGES) {
    byId(`page-${name}`).hidden = name !== page || asksForLogin();
    const link = document.querySelector(`nav a[href="#${name}"]`);
    name === page ? link.setAttribute("aria-current", "page") : link.removeAttribute("aria-current");
  }
  byId("account").hidden = asksForLogin();
  if (asksForLogin()) return;
  if (page === "keys") enterKeys();
  if (page === "trouble") refreshTrouble();
  if (page === "command") byId("line").focus();
  refresh();
}

// The next user must not see what this one has read or typed. A new page has none of that, and gets
// no late reply. Unless `reason` is null, it begins with the login.
function logOut(reason) {
  if (document.body.hidden) return;
  document.body.hidden = true;
  history.replaceState(reason, "");
  location.reload();
}

function askForLogin(reason) {
  setLogin(null);
  byId("login-error").textContent = reason;
  if (asksForLogin()) return;
  byId("login").hidden = false;
  showPage();
  byId("user").focus();
}

async function logIn(event) {
  event.preventDefault();
  const user = byId("user").value || "default";
  setLogin(user, byId("password").value);
  byId("password").value = "";
  try {
    await call([]);
  } catch (problem) {
    askForLogin(problem.message);
    return byId("password").focus();
  }
  byId("account").textContent = `Log out ${user}`;
  byId("login").hidden = true;
  showPage();
}

byId("login").addEventListener("submit", logIn);
byId("account").addEventListener("click", () => logOut(isLoggedIn() ? null : ""));
addEventListener("loginneeded", ({ detail }) => (wasLetIn() ? logOut : askForLogin)(detail.startsWith("NOAUTH") ? "" : detail));
addEventListener("hashchange", showPage);
document.addEventListener("visibilitychange", refresh);
setInterval(refresh, REFRESH_MS);
const reason = history.state;
history.replaceState(null, "");
reason === null ? showPage() : askForLogin(reason);
