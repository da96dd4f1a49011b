// @ts-nocheck: tests need no type annotations
/** What `c.html()` does with values other than strings, on each release. */
// Needs Deno: it imports the source of earlier releases.
import { acrossReleases, corrected } from "./releases.ts";

async function send(release, page) {
  const { App } = await release.load("web");
  const app = new App({ logError() {} }).get("/", (c) => c.html(page));
  const response = await app.request("/");
  const text = await response.text();
  return response.ok ? text : response.status;
}

corrected(
  "`c.html()` sent `[object Object]` for an object",
  { "0.5.0": "[object Object]", now: 500 },
  (release) => send(release, { type: "p", props: {} }),
);

const SENT = ["a", "a", "a", "a", "", "7"];

acrossReleases(
  "`c.html()` sends bytes, streams and objects that have a text",
  { "0.5.0": SENT, now: SENT },
  async (release) => {
    const { safeHtml } = await release.load("web");
    const blob = new Blob(["a"]);
    const pages = [Uint8Array.of(97), blob, blob.stream(), safeHtml("a"), null, 7];
    return await Promise.all(pages.map((page) => send(release, page)));
  },
);
