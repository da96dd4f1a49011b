/** The script of every page: the theme, the time zone, confirmations and the rules of forms. */
import { byId, centerCurrent, findAll, remembered } from "./dom.ts";
import { enhance } from "./enhance.ts";
import { isUtc, zoneName } from "./time.ts";
import "./connection.ts";
import "./forms.ts";

// `up` prints an address with the password, from which a page may not fetch. The browser remembers the login.
const { username, password } = new URL(document.baseURI);
if (username || password) {
  location.replace(location.origin + location.pathname + location.search + location.hash);
}

/* Theme: as the system has it, or the other way round */
const dark = matchMedia("(prefers-color-scheme: dark)");

function isDark(): boolean {
  const theme = document.documentElement.dataset.theme;
  return theme ? theme === "dark" : dark.matches;
}

function setTheme(theme: string | null): void {
  if (theme === "light" || theme === "dark") document.documentElement.dataset.theme = theme;
  else delete document.documentElement.dataset.theme;
  labelTheme();
}

function labelTheme(): void {
  const button = byId("theme");
  if (button) {
    button.setAttribute("aria-label", isDark() ? "Switch to light theme" : "Switch to dark theme");
  }
}

setTheme(remembered("theme"));
dark.addEventListener("change", labelTheme);
if (byId("theme")) {
  byId("theme").hidden = false;
  byId("theme").addEventListener("click", () => {
    const next = isDark() ? "light" : "dark";
    const isSystem = (next === "dark") === dark.matches;
    remembered("theme", isSystem ? "" : next);
    setTheme(isSystem ? "" : next);
  });
}

/* Times */
byId("zone").hidden = false;
byId("zone").append("Times in " + zoneName.replaceAll("_", " "));
byId("zone").title = isUtc ? "Switch to your own zone" : "Switch to UTC";
byId("zone").onclick = () => {
  remembered("zone", isUtc ? "" : "UTC");
  location.assign(location.href.split("#")[0]!);
};
enhance(document);
findAll(document, "#pages, .page-head .tabs").forEach(centerCurrent);

/* A phone shows what follows a `.fold` button on request, which leaves more room for the data. */
for (const button of findAll(document, "button.fold")) {
  button.hidden = false;
  button.ariaExpanded = "false";
  button.onclick = () => button.ariaExpanded = String(button.ariaExpanded !== "true");
}

/* A button that destroys data asks first. This listener comes before those of the pages. */
addEventListener("click", (event) => {
  const question = (event.target as Element).closest<HTMLElement>("[data-confirm]")?.dataset
    .confirm;
  if (!question || confirm(question)) return;
  event.preventDefault();
  event.stopPropagation();
}, true);
