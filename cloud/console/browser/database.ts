/** The page of a database: the choice of it, the list of its tables, and the tab's transaction. */
import { byId, centerCurrent, findAll, setText } from "./dom.ts";
import "./grid.ts";
import { highlight, SQL } from "./highlight.ts";
import { type SessionState, watchSession } from "./session.ts";
import { startSqlEditor } from "./sql.ts";

const BADGES: Partial<Record<SessionState, [text: string, tone: string]>> = {
  open: ["Open transaction", "warn"],
  failed: ["Failed transaction", "bad"],
  ended: ["Session ended", "off"],
};

// Cells show and take times in the zone of the database's session, whatever that of the reader.
document.body.classList.add("no-zone");

function showSession(state: SessionState): void {
  const [text, tone] = BADGES[state] ?? ["", "off"];
  setText(byId("session"), text);
  byId("session").dataset.tone = tone;
  byId("session").hidden = text === "";
  document.getElementById("ending")?.toggleAttribute(
    "hidden",
    state !== "open" && state !== "failed",
  );
}

function startTableList(list: HTMLElement): void {
  const field = byId<HTMLInputElement>("find-table");
  const items = findAll(list, "li");
  field.oninput = () => {
    const wanted = field.value.toLowerCase();
    for (const item of items) item.hidden = !item.textContent.toLowerCase().includes(wanted);
  };
  field.onkeydown = ({ key }) => {
    if (key === "Enter") items.find(({ hidden }) => !hidden)?.querySelector("a")?.click();
  };
  centerCurrent(list);
}

const sessionUrl = byId("session").dataset.url!;
watchSession(sessionUrl, showSession);
for (const node of findAll(document, "[data-sql]")) highlight(node, SQL);
for (const form of findAll<HTMLFormElement>(document, "#databases")) {
  form.onchange = () => form.submit();
}
for (const list of findAll(document, "#tables")) startTableList(list);
for (const box of findAll<HTMLTextAreaElement>(document, "#statement")) {
  startSqlEditor(box, sessionUrl);
}
