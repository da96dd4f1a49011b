// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { App, safeHtml } from "../mod.ts";

async function send(page) {
  const app = new App({ logError() {} }).get("/", (c) => c.html(page));
  const response = await app.request("/");
  const text = await response.text();
  return response.ok ? text : response.status;
}

const SENT = ["a", "a", "a", "a", "", "7"];

Deno.test("`c.html()` sends bytes, streams and objects that have a text", async () => {
  const blob = new Blob(["a"]);
  const pages = [Uint8Array.of(97), blob, blob.stream(), safeHtml("a"), null, 7];
  assertEquals(await Promise.all(pages.map((page) => send(page))), SENT);
});
