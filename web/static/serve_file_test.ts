// @ts-nocheck: tests need no type annotations
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { serveFile } from "./serve_file.ts";

const TEXT = "hello world";
const MONDAY = "Mon, 04 Jan 2021 00:00:00 GMT";
const SUNDAY = "Sun, 03 Jan 2021 00:00:00 GMT";
const HEADERS = { "Last-Modified": MONDAY, "Content-Type": "text/plain" };
const bytes = new TextEncoder().encode(TEXT);

const send = (source, init, options) =>
  serveFile(new Request("http://localhost/", init), source, options);

const SOURCES = {
  "bytes": [new TextEncoder().encode(`--${TEXT}`).subarray(2), { headers: HEADERS }],
  "an ArrayBuffer": [bytes.buffer, { headers: HEADERS }],
  "a Blob": [new Blob([TEXT], { type: "text/plain" }), { headers: { "last-modified": MONDAY } }],
  "a File": [new File([TEXT], "a.txt", { lastModified: Date.parse(MONDAY) })],
};

for (const [kind, [source, options]] of Object.entries(SOURCES)) {
  Deno.test(`\`serveFile()\` applies ranges and conditions to ${kind}`, async () => {
    const etag = (await send(source, { method: "HEAD" }, options)).headers.get("etag");
    const cases = [
      ["no condition", {}, 200, TEXT],
      ["a range", { range: "bytes=6-" }, 206, "world"],
      ["a range past the end", { range: "bytes=20-" }, 416],
      ["a current If-Range", { range: "bytes=0-4", "if-range": etag }, 206, "hello"],
      ["a stale If-Range", { range: "bytes=0-4", "if-range": '"old"' }, 200, TEXT],
      ["a wrong If-Match", { "if-match": '"old"' }, 412],
      ["If-None-Match", { "if-none-match": etag }, 304],
      ["If-Modified-Since", { "if-modified-since": MONDAY }, 304],
      ["If-Unmodified-Since", { "if-unmodified-since": SUNDAY }, 412],
    ];
    for (const [name, headers, status, text] of cases) {
      const response = await send(source, { headers }, options);
      assertEquals(response.status, status, name);
      if (text !== undefined) assertEquals(await response.text(), text, name);
    }

    const parts = await send(source, { headers: { range: "bytes=0-0,10-10" } }, options);
    assertStringIncludes(parts.headers.get("content-type"), "multipart/byteranges");
    assertStringIncludes(await parts.text(), "Content-Type: text/plain");
  });
}

Deno.test("`serveFile()` tags bytes by their content, unless it is given a tag", async () => {
  const changing = bytes.slice();
  const before = (await send(changing)).headers.get("etag");
  changing[0]++;
  assertNotEquals((await send(changing)).headers.get("etag"), before);

  const init = { headers: { "if-none-match": '"v1"' } };
  assertEquals((await send(bytes, init, { headers: { ETag: '"v1"' } })).status, 304);
});
