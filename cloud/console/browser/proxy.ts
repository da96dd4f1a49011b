/** Keeps the proxy's page up to date. */
import { byId, fetchPage, keepPolling } from "./dom.ts";

const POLL_MS = 1000;

const state = byId("proxy-state");
keepPolling(POLL_MS, async () => {
  const next = (await fetchPage("/proxy/stats")).getElementById(state.id);
  if (next && !next.isEqualNode(state)) state.replaceChildren(...next.childNodes);
});
