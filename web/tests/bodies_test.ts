// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { collectGarbage } from "../../_internal/memory.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { http2 } from "../http2/mod.ts";
import { App, bodyLimit, compress, etag, HttpClient, readForm, serve } from "../mod.ts";

const GZIP = { "accept-encoding": "gzip" };
const STACKS = [[], [etag()], [compress()], [etag(), compress()], [compress(), etag()]];

/** Like a file, it needs turns of the event loop for each chunk and for its end. */
function fileLike(chunks, beforeRead = () => {}) {
  const rest = [...chunks];
  return new ReadableStream({
    async pull(controller) {
      beforeRead();
      for (let turn = 0; turn < 3; turn++) await sleep(1);

      if (rest.length === 0) controller.close();
      else controller.enqueue(new TextEncoder().encode(rest.shift()));
    },
  }, { highWaterMark: 0 });
}

function textResponse(body) {
  return new Response(body, { headers: { "content-type": "text/plain" } });
}

/** The headers that depend on the body. */
async function bodyHeadersOf(stack, makeBody, method) {
  const app = new App().use(...stack).get("/", () => textResponse(makeBody()));
  const response = await app.request("/", { method, headers: GZIP });
  await response.arrayBuffer();
  return ["etag", "content-encoding", "content-length"].map((name) => response.headers.get(name));
}

Deno.test("a small stream that waits for I/O gets the headers of a whole body", async () => {
  for (const stack of STACKS) {
    for (const method of ["GET", "HEAD"]) {
      assertEquals(
        await bodyHeadersOf(stack, () => fileLike(["a", "b"]), method),
        await bodyHeadersOf(stack, () => "ab", method),
      );
    }
  }
});

Deno.test("`etag()` tags a compressed stream that waits for I/O", async () => {
  for (const stack of STACKS.slice(-2)) {
    const [tag, encoding] = await bodyHeadersOf(stack, () => fileLike(["x".repeat(2_000)]), "GET");
    assertEquals([typeof tag, encoding], ["string", "gzip"]);
  }
});

ifAllowed.test("a file's stream gets the same headers each time", async () => {
  const open = () => Deno.openSync(new URL(import.meta.url)).readable;
  for (const stack of [[etag()], [etag(), compress({ thresholdBytes: 100 })]]) {
    const first = await bodyHeadersOf(stack, open, "GET");
    assertEquals(typeof first[0], "string");
    for (let round = 0; round < 20; round++) {
      assertEquals(await bodyHeadersOf(stack, open, "GET"), first);
    }
  }
});

Deno.test("`etag()` tags a stream although the process stalls while it is read", async () => {
  const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  assertEquals(
    await bodyHeadersOf([etag()], () => fileLike(["a"], stall), "GET"),
    await bodyHeadersOf([etag()], () => "a", "GET"),
  );
});

Deno.test("no middleware waits for the end of a stream that never pauses for long", async () => {
  for (const stack of STACKS) {
    const app = new App().use(...stack).get("/", () => {
      const endless = new ReadableStream({
        pull: (controller) => sleep(1).then(() => controller.enqueue(new Uint8Array(1))),
      });
      return textResponse(endless);
    });

    const response = await app.request("/", { headers: GZIP });
    assertEquals(response.headers.has("etag"), false);
    await response.body.cancel();
    await sleep(1); // the last pull
  }
});

Deno.test("`compress()` holds back no stream that has reached the threshold", async () => {
  const events = [];
  const app = new App().use(compress()).get("/", () => {
    const page = new ReadableStream({
      async start(controller) {
        controller.enqueue(new Uint8Array(2_000));
        for (let turn = 0; turn < 3; turn++) await sleep(1);
        events.push("end");
        controller.close();
      },
    });
    return textResponse(page);
  });

  const response = await app.request("/", { headers: GZIP });
  events.push("headers");
  await response.arrayBuffer();
  assertEquals(events, ["headers", "end"]);
});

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
