/** The box for Redis' commands, which runs them in the tab's session and keeps a log as redis-cli does. */
import { byId, element, pagePath, problemOf, withQuery } from "./dom.ts";
import { loadHistory, setValue, startEditor } from "./editor.ts";
import { cancelSession, watchSession, withSession } from "./session.ts";

const MAX_LOGGED = 200;
/** Most commands are done before a button for cancelling them would be of use. */
const CANCEL_AFTER_MS = 300;
const FLUSH = /^\s*["']?flush(?<scope>all|db)\b/i;

/** The arrow keys go through earlier commands, unless they are choosing a suggestion. */
function offerHistory(box: HTMLTextAreaElement): void {
  let at = -1;
  box.addEventListener("input", () => at = -1);
  box.form!.addEventListener("submit", () => at = -1);
  box.addEventListener("keydown", (event) => {
    if (event.defaultPrevented || (event.key !== "ArrowUp" && event.key !== "ArrowDown")) return;
    event.preventDefault();
    const earlier = loadHistory();
    at = Math.max(-1, Math.min(earlier.length - 1, at + (event.key === "ArrowUp" ? 1 : -1)));
    setValue(box, earlier[at] ?? "");
  });
}

export function startCommandBox(db: string, onReply: () => void): void {
  const box = byId<HTMLTextAreaElement>("command");
  const log = byId("log");
  const prompt = byId("prompt");
  const sessionUrl = withQuery(`${pagePath}/session`, { db });
  const firstPrompt = prompt.textContent;
  /** Commands that are typed ahead wait for those before them. */
  let queue = Promise.resolve();

  async function send(line: string): Promise<{ reply: string }> {
    return await withSession(sessionUrl, async (session) => {
      const response = await fetch(withQuery(`${pagePath}/command`, { session }), {
        method: "POST",
        body: line,
      });
      if (!response.ok) throw await problemOf(response);
      return await response.json();
    }).catch((error) => ({ reply: `(error) ${error.message}` }));
  }

  async function run(line: string, entry: HTMLElement): Promise<void> {
    entry.firstChild!.textContent = `${prompt.textContent} ${line}`;
    const timer = setTimeout(() => byId("cancel").hidden = false, CANCEL_AFTER_MS);
    const outcome = await send(line);
    clearTimeout(timer);
    byId("cancel").hidden = true;

    const className = outcome.reply.startsWith("(error)") ? "problem" : "";
    entry.append(element("pre", { className }, outcome.reply));
    entry.ariaBusy = "false";
    log.scrollTop = log.scrollHeight;
    onReply();
  }

  startEditor(box);
  offerHistory(box);
  watchSession(sessionUrl, (_, label) => prompt.textContent = label ?? firstPrompt);
  byId("cancel").onclick = () => cancelSession(sessionUrl);
  box.form!.addEventListener("submit", (event) => {
    event.preventDefault();
    const line = box.value.trim();
    const scope = FLUSH.exec(line)?.groups?.scope?.toLowerCase();
    const question = `Delete every key of ${scope === "all" ? "all databases" : "this database"}?`;
    if (line === "" || (scope && !confirm(question))) return;

    setValue(box, "");
    const entry = log.appendChild(element("div", { ariaBusy: "true" }, element("p", {}, line)));
    if (log.children.length > MAX_LOGGED) log.firstElementChild!.remove();
    log.scrollTop = log.scrollHeight;
    queue = queue.then(() => run(line, entry));
  });
}
