/** Keeps the broker's page up to date. */
import { byId, findAll, pagePath } from "./dom.ts";
import { enhance } from "./enhance.ts";

const REFRESH_MS = 2000;

let shown: string | undefined;
const state = byId("broker-state");

/** Replaces the figures unless the user is reading or selecting text, and keeps the keyboard's focus. */
async function refresh(): Promise<void> {
  const live = byId("broker");
  if (document.hidden || !getSelection()!.isCollapsed) return;
  const response = await fetch(pagePath + location.search);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const fresh = page.getElementById("broker");
  if (!response.ok || !fresh) throw new Error("no page");
  const isReading = live.querySelector(".value:hover, .value:focus") !== null;
  if (
    fresh.innerHTML === shown || isReading ||
    live.querySelector("[data-json] details details[open]")
  ) return;
  shown = fresh.innerHTML;

  const controls = (root: Element) => findAll(root, "a, button");
  const focused = live.contains(document.activeElement) && document.activeElement!.outerHTML;
  live.replaceWith(fresh);
  enhance(fresh);
  controls(fresh).find((control) => control.outerHTML === focused)?.focus({ preventScroll: true });
}

async function loop(): Promise<void> {
  state.hidden = await refresh().then(() => true, () => false);
  setTimeout(loop, REFRESH_MS);
}

setTimeout(loop, REFRESH_MS);
