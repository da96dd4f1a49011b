// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { Http2Client } from "../http2/client.ts";
import { http2 } from "../http2/mod.ts";
import { encode, hasQuic, start } from "../http3/_test_rig.ts";
import { App, bodyLimit, HttpClient, serve } from "../mod.ts";

function appDoing(work) {
  return new App().get("/", (c) => {
    c.waitUntil(work(c));
    return c.body(null, 202);
  });
}

async function visit({ url }, options) {
  await using client = new HttpClient(options);
  assertEquals(await (await client.request(url)).text(), "");
}

ifAllowed.test("a shutdown waits for `c.waitUntil()`, and for the work that it adds", async () => {
  const wrappers = [
    (app) => app,
    (app) => (request) => app.fetch(request),
    (app) => (request) => app.fetch(request, { NAME: "a binding" }),
    (app) => new App().mount("/", app),
  ];
  for (const wrap of wrappers) {
    for (const options of [{}, { http2: true }]) {
      const events = [];
      const app = appDoing(async (c) => {
        await until(() => events.length > 0 && server.stats().connections === 0);
        c.waitUntil(sleep(30).then(() => events.push("stored")));
      });
      const server = serve({ port: 0, http2: http2(), shutdownTimeoutMs: Infinity }, wrap(app));

      await visit(server, options);
      events.push("closing");
      await server.close();
      assertEquals(events, ["closing", "stored"]);
    }
  }
});

ifAllowed.test("a shutdown gives up on `c.waitUntil()` at its time limit, and says so", async () => {
  const entries = [];
  const options = { port: 0, shutdownTimeoutMs: 20, log: (entry) => entries.push(entry) };
  const server = serve(options, appDoing(() => new Promise(() => {})));

  await visit(server);
  await server.close();
  assertEquals(entries.map(({ level, tasks }) => [level, tasks]), [["warn", 1]]);
});

ifAllowed.test("a shutdown does not wait for work that waits for it", async () => {
  const stops = [
    (server) => server.close(),
    (server) => server.finished,
    (server) => server.close().then(() => {}).finally(() => {}),
  ];
  for (const stop of stops) {
    const server = serve({ port: 0, shutdownTimeoutMs: Infinity }, appDoing(() => stop(server)));
    await visit(server);
    assertEquals(await server.close(), undefined);
  }
});

/** Uploads `first`, waits for the response, and uploads `rest`. Then it calls `check`. */
const UPLOADS = {
  "HTTP/1.1": (...given) => uploadOverHttp1("keep-alive", ...given),
  "HTTP/1.1 without keep-alive": (...given) => uploadOverHttp1("close", ...given),
  async "HTTP/2"(app, ...given) {
    await using server = serve({ port: 0, http2: http2() }, app);
    await using client = await Http2Client.connect(server.url);
    await uploadWith(client, ...given);
  },
  ...hasQuic && {
    async "HTTP/3"(app, ...given) {
      await using rig = await start(app);
      await uploadWith(rig.client, ...given);
    },
  },
};

async function uploadOverHttp1(connection, app, first, rest, check) {
  await using server = serve({ port: 0 }, app);
  using socket = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
  const writer = socket.writable.getWriter();
  const fields = `Connection: ${connection}\r\nContent-Length: ${first.length + rest.length}`;
  await writer.write(encode(`POST / HTTP/1.1\r\nHost: a\r\n${fields}\r\n\r\n${first}`));
  await socket.read(new Uint8Array(1_000));
  await Promise.all([rest && writer.write(encode(rest)).catch(() => {}), check()]);
}

async function uploadWith(client, first, rest, check) {
  const responded = Promise.withResolvers();
  const body = new ReadableStream({
    async start(controller) {
      controller.enqueue(encode(first));
      if (rest !== "") await responded.promise.then(() => controller.enqueue(encode(rest)));
      controller.close();
    },
  });
  await (await client.fetch("/", { method: "POST", body, duplex: "half" })).text();
  responded.resolve();
  await check();
}

/** Responds with 202, and gives the outcome of `read` as `reading`. */
function appReading(read, ...middleware) {
  const { promise: reading, resolve } = Promise.withResolvers();
  const app = new App({ logError() {} }).post("/", ...middleware, (c) => {
    resolve(read(c.req));
    c.waitUntil(reading);
    return c.text("Accepted", 202);
  });
  return { app, reading };
}

const textOf = (stream) => new Response(stream).text();
const ROWS = Array.from({ length: 100_000 }, (_, row) => `${row}\n`).join("");

for (const [protocol, upload] of Object.entries(UPLOADS)) {
  ifAllowed.test(`${protocol}: a read that outlasts the response gets the whole body`, async () => {
    const reads = [
      [(request) => request.text()],
      [(request) => request.clone().text()],
      [(request) => textOf(request.body)],
      [(request) => request.text(), bodyLimit({ maxBytes: 1_000_000 })],
    ];
    for (const read of reads) {
      for (const rest of ["", "b", ROWS]) {
        const { app, reading } = appReading(...read);
        await upload(app, "a", rest, async () => {
          const text = await reading;
          assertEquals([text.length, text === `a${rest}`], [rest.length + 1, true], `${read[0]}`);
        });
      }
    }
  });

  ifAllowed.test(`${protocol}: a body's stream can be read on after a pause`, async () => {
    for (const rest of ["", "b", ROWS]) {
      const resumed = Promise.withResolvers();
      const { app, reading } = appReading(({ body }) => resumed.promise.then(() => textOf(body)));
      await upload(app, "a", rest, async () => {
        resumed.resolve();
        assertEquals(await reading === `a${rest}`, true);
      });
    }
  });

  ifAllowed.test(`${protocol}: a read that begins after the response fails`, async () => {
    for (const rest of ["", "b"]) {
      const responded = Promise.withResolvers();
      const { app, reading } = appReading((request) =>
        responded.promise.then(() => request.text())
      );
      await upload(app, "a", rest, async () => {
        responded.resolve();
        await assertRejects(() => reading, TypeError, "before the handler returns");
      });
    }
  });

  ifAllowed.test(`${protocol}: a second reader gets the whole body during a read`, async () => {
    for (const second of [(request) => request.clone().text(), ({ body }) => textOf(body)]) {
      const { app, reading } = appReading((request) =>
        Promise.all([request.text(), second(request)])
      );
      await upload(app, "a", "b", async () => assertEquals(await reading, ["ab", "ab"]));
    }
  });
}

ifAllowed.test("a body that stalls, or whose reader does, fails after the response", async () => {
  for (const sent of ["a", ROWS]) {
    const closed = Promise.withResolvers();
    const { app, reading } = appReading((request) => {
      if (sent === "a") return request.text();
      const { body } = request;
      return closed.promise.then(() => textOf(body));
    });
    await using server = serve({ port: 0, limits: { bodyTimeoutMs: 1 } }, app);
    using socket = await Deno.connect({ hostname: "127.0.0.1", port: server.port });

    const head = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\n";
    await socket.writable.getWriter().write(encode(head + sent)).catch(() => {});
    while (await socket.read(new Uint8Array(1_000)).catch(() => null) !== null);
    closed.resolve();
    await assertRejects(() => reading);
  }
});

ifAllowed.test("a body's stream that nobody reads does not hold up the next request", async () => {
  const app = new App().post("/", bodyLimit({ maxBytes: 1_000_000 }), (c) => c.text("No", 401));
  await using server = serve({ port: 0, limits: { bodyTimeoutMs: Infinity } }, app);
  using socket = await Deno.connect({ hostname: "127.0.0.1", port: server.port });

  const post = (length) => `POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${length}\r\n`;
  const requests = `${post(100_000)}\r\n${"x".repeat(100_000)}${post(0)}Connection: close\r\n\r\n`;
  await socket.writable.getWriter().write(encode(requests));
  assertEquals((await textOf(socket.readable)).match(/HTTP\/1.1 401/g).length, 2);
});

ifAllowed.test("a refusal ends its connection if the next request could wait for a reader", async () => {
  const app = new App().post("/:status", async (c) => {
    await c.req.body.getReader().read();
    return c.text("", Number(c.param("status")));
  });
  await using server = serve({ port: 0 }, app);

  const cases = [
    [415, "Content-Length: 1000000\r\n\r\na", true],
    [415, "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n", true],
    [415, "Content-Length: 100000\r\n\r\na", false],
    [202, "Content-Length: 1000000\r\n\r\na", false],
  ];
  for (const [status, rest, closes] of cases) {
    using socket = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    await socket.write(encode(`POST /${status} HTTP/1.1\r\nHost: a\r\n${rest}`));
    const head = new Uint8Array(1_000);
    await socket.read(head);
    assertEquals(/connection: close/i.test(new TextDecoder().decode(head)), closes, rest);
  }
});

ifAllowed.test("HTTP/2: a body does not seem to end when its response breaks off", async () => {
  const failure = Promise.withResolvers();
  let body;
  await using server = serve({ port: 0, http2: http2(), log() {} }, (request) => {
    ({ body } = request);
    return new Response(new ReadableStream({ pull: () => failure.promise }));
  });
  await using client = await Http2Client.connect(server.url);

  const stream = client.request({ method: "POST", path: "/" });
  await stream.response;
  await stream.write(encode("a"), true);
  await client.ping();
  failure.reject(new Error("The database is down"));
  await assertRejects(() => stream.closed);
  await assertRejects(() => textOf(body));
});
