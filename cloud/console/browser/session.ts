/**
 * The sessions that this tab has on servers, by the URL that opens them. Every page of the console
 * renews them, and hands them to the next page. The server closes one that is no longer renewed.
 */
import { problemOf, withQuery } from "./dom.ts";

export type SessionState = "none" | "idle" | "open" | "failed" | "ended";

/** `prompt` is what a command line shows for the session, if it has one. */
type Watcher = (state: SessionState, prompt?: string) => void;

const RENEW_MS = 2000;
const UNAVAILABLE = 503;
const STORAGE_KEY = "sessions";

const ids = new Map<string, string>();
const watchers = new Map<string, Watcher>();
let renewedMs = -Infinity;

function urlOf(url: string, action: string): string {
  return withQuery(url, { do: action, id: ids.get(url) ?? "" });
}

async function send(
  url: string,
  action: string,
): Promise<{ id: string; state: SessionState; prompt?: string }> {
  const response = await fetch(urlOf(url, action), { method: "POST" });
  // A service that does not run has no sessions.
  if (response.status === UNAVAILABLE && ids.has(url)) watchers.get(url)?.("ended");
  if (!response.ok) throw await problemOf(response);
  return await response.json();
}

async function renew(url: string): Promise<SessionState> {
  const { id, state, prompt } = await send(url, "renew");
  if (ids.get(url) === id) watchers.get(url)?.(state, prompt);
  return state;
}

function renewAll(): void {
  if (performance.now() - renewedMs < RENEW_MS * 0.9) return;
  renewedMs = performance.now();
  // The frame reports a lost connection.
  for (const url of ids.keys()) renew(url).catch(() => {});
}

/** Empties the storage, so that a copy of this tab does not share its sessions. */
function takeOver(): void {
  try {
    const stored: [string, string][] = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]");
    sessionStorage.removeItem(STORAGE_KEY);
    ids.clear();
    for (const [url, id] of stored) ids.set(url, id);
  } catch { /* Without storage, a session lasts as long as the page. */ }
}

export function hasSessions(): boolean {
  return ids.size > 0;
}

/** Calls a function whenever the state of a session is learnt. */
export function watchSession(url: string, watcher: Watcher): void {
  watchers.set(url, watcher);
}

/** Does some work with the ID of a session, which is opened if the tab has none. */
export async function withSession<Result>(
  url: string,
  work: (id: string) => Promise<Result>,
): Promise<Result> {
  if (!ids.has(url)) ids.set(url, (await send(url, "open")).id);
  const result = await work(ids.get(url)!);

  // The result has told the user, so the next command may have a new session.
  if (await renew(url).catch(() => {}) === "ended") {
    ids.delete(url);
    watchers.get(url)?.("none");
  }
  return result;
}

/** Asks the server to give up what a session runs. */
export async function cancelSession(url: string): Promise<void> {
  await send(url, "cancel");
}

takeOver();
addEventListener("pageshow", (event) => {
  if (event.persisted) takeOver();
  renewAll();
});
addEventListener("pagehide", () => {
  for (const url of ids.keys()) navigator.sendBeacon(urlOf(url, "leave"));
  if (ids.size > 0) sessionStorage.setItem(STORAGE_KEY, JSON.stringify([...ids]));
});
setInterval(renewAll, RENEW_MS);
// A hidden tab's timers may run once a minute, but its events still arrive.
document.addEventListener("stack:second", renewAll);
