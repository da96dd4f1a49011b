// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { collectGarbage } from "../../_internal/memory.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { http2 } from "../http2/mod.ts";
import { App, bodyLimit, compress, etag, HttpClient, readForm, serve } from "../mod.ts";

const GZIP = { "accept-encoding": "gzip" };
const STACKS = [[], [etag()], [compress()], [etag(), compress()], [compress(), etag()]];

Deno.test("no middleware waits for another library's stream", async () => {
  for (const stack of STACKS) {
    for (const type of ["text/event-stream", "text/plain"]) {
      let source;
      const app = new App().use(...stack).get("/", () => {
        const silent = new ReadableStream({ start: (controller) => source = controller });
        return new Response(silent, { headers: { "content-type": type } });
      });
      assertEquals((await app.request("/", { method: "HEAD", headers: GZIP })).status, 200);

      const response = await app.request("/", { headers: GZIP });
      const reader = response.body.getReader();
      source.enqueue(new TextEncoder().encode("data: 1\n\n"));
      assertEquals([response.headers.has("etag"), (await reader.read()).done], [false, false]);
      await reader.cancel();
    }
  }
});

Deno.test("`etag()` tags a large text around and within `compress()`", async () => {
  for (const stack of STACKS.slice(-2)) {
    const app = new App().use(...stack).get("/", (c) => c.text("x".repeat(200_000)));
    const response = await app.request("/", { headers: GZIP });
    await response.arrayBuffer();
    assert(response.headers.has("etag"));
  }
});

ifAllowed.test("a whole body has a length on each protocol and behind middleware", async () => {
  const handlers = [
    (c) => c.json([1]),
    (c) => c.json([1], { status: 200 }),
    (c) => c.body(new Uint8Array(3)),
    () => new Response("[1]"),
    () => Response.json([1]),
  ];
  const app = new App();
  for (const stack of STACKS) {
    for (const handler of handlers) app.get(`/${app.routes.length}`, ...stack, handler);
  }
  await using server = serve({ port: 0, http2: http2() }, app);

  for (const options of [{}, { http2: true }]) {
    await using client = new HttpClient(options);
    for (const { pattern } of app.routes) {
      for (const init of [{}, { headers: GZIP }, { method: "HEAD" }]) {
        const response = await client.request(server.url + pattern, init);
        await response.text();
        assertEquals(response.headers.get("content-length"), "3", pattern);
      }
    }
  }
});

ifAllowed.test("a stream from an iterable keeps nothing that it has sent", async () => {
  for (
    const [method, makeItem] of [["stream", () => new Uint8Array(9)], ["sse", () => ({ data: 1 })]]
  ) {
    const sent = [];
    const items = async function* () {
      while (sent.length < 100) {
        const item = makeItem();
        sent.push(new WeakRef(item));
        yield item;
      }
      await new Promise(() => {});
    };
    const response = await new App().get("/", (c) => c[method](items())).request("/");
    const reader = response.body.getReader();
    for (let count = 0; count < 100; count++) await reader.read();

    await sleep(0);
    collectGarbage();
    const kept = sent.filter((item) => item.deref() !== undefined).length;
    await reader.cancel();
    assert(kept < 5, `${method}() keeps ${kept} items`);
  }
});

Deno.test("`writer.write()` lets its buffer be filled again", async () => {
  const app = new App().get("/", (c) =>
    c.stream(async (writer) => {
      const buffer = new Uint8Array(2);
      for (const letter of "abc") await writer.write(buffer.fill(letter.charCodeAt(0)));
    }));
  assertEquals(await (await app.request("/")).text(), "aabbcc");
});

Deno.test("refusing a `FormData` in the same process leaves no uncaught error", async () => {
  const app = new App()
    .post("/body", bodyLimit({ maxBytes: 100 }), async (c) => c.json(await c.req.parseBody()))
    .post("/part", async (c) => c.json([...await readForm(c.req, { partBytes: 10 })]));

  for (const path of ["/body", "/part"]) {
    const body = new FormData();
    for (const name of "abc") body.set(name, new File(["x".repeat(200)], "a.txt"));
    assertEquals((await app.request(path, { method: "POST", body })).status, 413);
    await sleep(20);
  }
});
