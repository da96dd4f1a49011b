/**
 * The one live connection of a page. Other scripts listen on `document` for the events
 * `stack:snapshot`, `stack:second`, `stack:requests` and `stack:connection`, whose data is in
 * `detail`.
 */
import { byId } from "./dom.ts";
import { hasSessions } from "./session.ts";
import { timeOfDay } from "./time.ts";

const FIRST_RETRY_MS = 500;
const MAX_RETRY_MS = 10000;
const OFFLINE_AFTER_MS = 8000;
const RELEASE_AFTER_MS = 5000;
const SILENT_AFTER_MS = 6000;
const LABELS = {
  connecting: "Connecting",
  live: "Connected",
  reconnecting: "Reconnecting",
  offline: "Offline",
};
let lastSeen = Date.now();
let retryMs = FIRST_RETRY_MS;
let source: EventSource | undefined;
let retryTimer = 0;

function setConnection(state: keyof typeof LABELS): void {
  const live = byId("live");
  if (live.dataset.state === state) return;
  live.dataset.state = state;
  live.textContent = LABELS[state];

  const isStale = state === "reconnecting" || state === "offline";
  document.body.classList.toggle("stale", isStale);
  const banner = byId("banner");
  if (banner) {
    banner.hidden = state !== "offline";
    banner.textContent = "The stack does not answer since " + timeOfDay(lastSeen) +
      ". What you see is the last that was known; this page connects again by itself.";
  }
  announce("connection", { state });
}

function announce(name: string, detail: unknown): void {
  document.dispatchEvent(new CustomEvent("stack:" + name, { detail }));
}

function forward(source: EventSource, name: string): void {
  source.addEventListener(name, (event) => {
    lastSeen = Date.now();
    retryMs = FIRST_RETRY_MS;
    setConnection("live");
    announce(name, JSON.parse(event.data));
  });
}

function connect(): void {
  clearTimeout(retryTimer);
  source?.close();
  source = new EventSource("/events");
  for (const name of ["snapshot", "second", "requests"]) forward(source, name);
  source.addEventListener("error", () => {
    // The browser's own retries stop at some answers; these do not.
    source?.close();
    lost();
  });
}

function lost(): void {
  setConnection(Date.now() - lastSeen > OFFLINE_AFTER_MS ? "offline" : "reconnecting");
  clearTimeout(retryTimer);
  retryTimer = setTimeout(connect, retryMs);
  retryMs = Math.min(retryMs * 2, MAX_RETRY_MS);
}

setInterval(() => {
  // A connection can be dead without a word: every second has its event while it lives.
  if (byId("live").dataset.state === "live" && Date.now() - lastSeen > SILENT_AFTER_MS) {
    source?.close();
    lost();
  }
}, 1000);
addEventListener("online", connect);

/** A browser has six connections for all tabs. A hidden one needs its own only to renew a session. */
function release(): void {
  if (!document.hidden || hasSessions()) return;
  clearTimeout(retryTimer);
  source?.close();
  setConnection("connecting");
}

setTimeout(release, RELEASE_AFTER_MS);
addEventListener("visibilitychange", () => {
  if (document.hidden) setTimeout(release, RELEASE_AFTER_MS);
  if (!document.hidden && byId("live").dataset.state !== "live") connect();
});
addEventListener("pagehide", () => source?.close());
addEventListener("pageshow", (event) => {
  if (event.persisted) connect();
});
// The scripts of the page listen by then.
addEventListener("DOMContentLoaded", connect);
