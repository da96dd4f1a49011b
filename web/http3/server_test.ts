// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { until } from "../../_internal/testing/until.ts";
import { Http2Client } from "../http2/client.ts";
import { http2 } from "../http2/server.ts";
import { TICK_MS } from "../http2/ticker.ts";
import { serveTls } from "../http2/tls_server.ts";
import { ListenError, serve } from "../server/http1.ts";
import { advanceUntilClosed, ca, encode, quicTest, start, tls } from "./_test_rig.ts";
import { http3, Http3Client, Http3Error } from "./mod.ts";

const trusting = { tls: { caCerts: [ca] } };
const hello = () => new Response("hello");

/** A body that the test feeds. */
function feed() {
  let controller;
  const cancelled = Promise.withResolvers();
  const body = new ReadableStream({
    start: (given) => void (controller = given),
    cancel: cancelled.resolve,
  });
  return { body, controller, cancelled: cancelled.promise };
}

quicTest("`http3()` gives a handler the request and its connection", async () => {
  await using rig = await start(async (request, { remoteAddr, secure }) =>
    Response.json([
      request.method,
      request.url,
      request.headers.get("x-a"),
      await request.text(),
      remoteAddr.hostname,
      secure,
    ])
  );
  const response = await rig.client.fetch("/a?b", {
    method: "PUT",
    headers: { "x-a": "é" },
    body: "ä",
  });
  assertEquals(await response.json(), [
    "PUT",
    `${rig.server.url}/a?b`,
    "é",
    "ä",
    "127.0.0.1",
    true,
  ]);
  assertEquals(rig.server.stats(), { connections: 1, active: 0, requests: 1, refused: 0 });
});

quicTest("`http3()` streams both ways at once, with trailers", async () => {
  await using rig = await start((request, info) => {
    info.sendTrailers(async () => ({ "x-seen": (await info.trailers).get("x-sum") }));
    return new Response(request.body);
  });
  const { body, controller } = feed();
  const response = await rig.client.fetch("/", {
    method: "POST",
    body,
    trailers: () => ({ "x-sum": "7" }),
  });
  const reader = response.body.getReader();
  for (const text of ["one", "two"]) {
    controller.enqueue(encode(text));
    assertEquals((await reader.read()).value, encode(text));
  }
  controller.close();
  assertEquals((await reader.read()).done, true);
  assertEquals([...await rig.client.trailers(response)], [["x-seen", "7"]]);
});

quicTest("`Http3Client` queues requests beyond the server's streams", async () => {
  await using rig = await start((request) => new Response(request.body), {
    limits: { streams: 3 },
  });
  const bodies = Array.from({ length: 40 }, (_, index) => String(index).repeat(index * 1_000));
  const echo = async (body) => await (await rig.client.fetch("/", { method: "POST", body })).text();
  assertEquals(await Promise.all(bodies.map(echo)), bodies);
});

quicTest(
  "a response that fails half-way never looks complete, and spares its neighbours",
  async () => {
    const [broken, healthy] = [feed(), feed()];
    await using rig = await start(({ url }) =>
      new Response(
        url.endsWith("broken") ? broken.body : url.endsWith("healthy") ? healthy.body : "new",
      ), { limits: { failureGraceMs: 60_000 } });
    const texts = [
      (await rig.client.fetch("/broken")).text(),
      (await rig.client.fetch("/healthy")).text(),
    ];
    const failure = assertRejects(
      () => texts[0],
      Http3Error,
      "could not be completed",
    );
    broken.controller.enqueue(encode("half"));
    broken.controller.error(new Error("disk"));
    while (rig.server.stats().connections < 2) await (await rig.client.fetch("/")).text();
    healthy.controller.enqueue(encode("whole"));
    healthy.controller.close();
    assertEquals([await texts[1], (await failure).code], ["whole", "internal_error"]);
    assertEquals(rig.errors.map(String), ["Error: disk"]);
  },
);

quicTest(
  "a body shorter than its content-length fails, also beside an endless response",
  async () => {
    const clock = new ManualClock();
    await using rig = await start(
      ({ url }) =>
        url.endsWith("short")
          ? new Response(ReadableStream.from([encode("abc")]), {
            headers: { "content-length": "9" },
          })
          : new Response(feed().body),
      { clock, limits: { failureGraceMs: 1 } },
    );
    const responses = [await rig.client.fetch("/endless"), await rig.client.fetch("/short")];
    await Promise.all([
      ...responses.map((response) => assertRejects(() => response.text(), Http3Error)),
      advanceUntilClosed(clock, rig.server),
    ]);
    assertEquals(rig.errors.map(String), [
      "TypeError: Cannot send 3 bytes with a content-length of 9",
    ]);
  },
);

quicTest("an upload that fails half-way never looks complete", async () => {
  const read = Promise.withResolvers();
  await using rig = await start(async (request) => {
    if (request.method === "POST") read.resolve(await request.text().catch((error) => error));
    return hello();
  });
  const { body, controller } = feed();
  controller.enqueue(encode("half"));
  const sending = rig.client.fetch("/", { method: "POST", body });
  await until(() => rig.server.stats().active === 1);
  controller.error(new Error("disk"));
  await assertRejects(() => sending, Http3Error, "disk");
  assertEquals((await read.promise).code, "request_cancelled");
  assertEquals(await (await rig.client.fetch("/")).text(), "hello");
});

quicTest("a cancelled request aborts the handler's signal, and keeps the connection", async () => {
  const [events, aborted] = [feed(), Promise.withResolvers()];
  const ports = new Set();
  await using rig = await start((request, { remoteAddr }) => {
    ports.add(remoteAddr.port);
    if (request.url.endsWith("events")) return new Response(events.body);
    if (!request.url.endsWith("slow")) return hello();
    request.signal.addEventListener("abort", aborted.resolve);
    return aborted.promise.then(hello);
  });
  const controller = new AbortController();
  const slow = rig.client.fetch("/slow", { signal: controller.signal });
  await (await rig.client.fetch("/events")).body.cancel();
  controller.abort(new Error("enough"));
  await assertRejects(() => slow, Error, "enough");
  await Promise.all([aborted.promise, events.cancelled]);
  assertEquals([await (await rig.client.fetch("/")).text(), ports.size, rig.errors], [
    "hello",
    1,
    [],
  ]);
});

quicTest("an endless upload gets 413, at which `Http3Client` stops it", async () => {
  await using rig = await start(async (request) => new Response(await request.text()), {
    limits: { bodyBytes: 1_000 },
  });
  const stopped = Promise.withResolvers();
  let pause;
  const pull = (controller) =>
    (pause = delay(5)).then(() => controller.enqueue(new Uint8Array(600)));
  const body = new ReadableStream({ pull, cancel: stopped.resolve }, { highWaterMark: 0 });
  const response = await rig.client.fetch("/", { method: "POST", body });
  assertEquals([response.status, await response.text()], [413, "Request body too large\n"]);
  await stopped.promise;
  await pause;
});

quicTest("a stated length above the limit gets 413 before any of the body", async () => {
  await using rig = await start(async (request) => new Response(await request.text()), {
    limits: { bodyBytes: 1_000 },
  });
  const init = {
    method: "POST",
    headers: { "content-length": "1001" },
    body: new ReadableStream(),
  };
  const response = await rig.client.fetch("/", init);
  assertEquals([response.status, await response.text()], [413, "Request body too large\n"]);
});

quicTest("a shutdown finishes requests, and the port can be used again at once", async () => {
  const { body, controller } = feed();
  // On a clock that stands still, the shutdown never runs out of time.
  const options = { port: freePort(), clock: new ManualClock() };
  await using rig = await start(() => new Response(body), options);
  const response = await rig.client.fetch("/");
  const closing = rig.server.close();
  controller.enqueue(new Uint8Array(3_000_000));
  controller.close();
  assertEquals((await response.arrayBuffer()).byteLength, 3_000_000);
  await closing;
  await using _again = serve({ port: rig.server.port, tls, http3: http3() }, hello);
  assertEquals(await (await rig.client.fetch("/")).text(), "hello");
});

quicTest("GOAWAY loses and repeats no request", async () => {
  const [seen, ports] = [[], new Set()];
  const clock = new ManualClock();
  const requestsPerTick = 8;
  await using rig = await start(async (request, { remoteAddr }) => {
    ports.add(remoteAddr.port);
    seen.push(Number(await request.text()));
    if (seen.length % requestsPerTick === 0) await clock.advance(TICK_MS);
    await delay(20);
    return hello();
  }, { clock, limits: { maxAgeMs: 1, streams: 2 } });
  let count = 0;
  await Promise.all(Array.from({ length: 4 }, async () => {
    while (ports.size < 3) {
      await (await rig.client.fetch("/", { method: "POST", body: `${count++}` })).text();
    }
  }));
  assertEquals(seen.sort((a, b) => a - b), Array.from({ length: count }, (_, index) => index));
});

quicTest("`Alt-Svc` is sent for the names of the certificate, which can be replaced", async () => {
  const authority = new TestAuthority();
  const other = authority.issue("other", ["other.test", "127.0.0.1"]);
  const warnings = [];
  await using server = await serveTls(
    {
      port: 0,
      certificates: [tls, other],
      http2: http2(),
      http3: http3(),
      log: ({ message }) => warnings.push(message),
    },
    () => Response.redirect("https://localhost/next"),
  );
  await using tcp = await Http2Client.connect(server.url, trusting);
  const announced = async (host) => {
    const response = await tcp.fetch(`https://${host}/`);
    await response.text();
    return response.headers.get("alt-svc");
  };
  const value = `h3=":${server.port}"; ma=86400`;
  assertEquals([await announced("localhost"), await announced("other.test")], [value, null]);
  assertEquals(warnings, ["HTTP/3 is offered only for the names of the first certificate"]);
  await using before = await Http3Client.connect(server.url, trusting);
  server.setCertificates([other]);
  assertEquals([await announced("localhost"), await announced("other.test")], [null, value]);
  await assertRejects(() => Http3Client.connect(server.url, trusting), Http3Error, "certificate");
  await using after = await Http3Client.connect(server.url, { tls: { caCerts: [authority.cert] } });
  for (const client of [before, after]) {
    assertEquals((await client.fetch("/", { method: "HEAD" })).status, 302);
  }
});

quicTest("`http3` is refused where a guard would not cover it, or its port is taken", async () => {
  assertThrows(() => serve({ port: 0, http3: http3() }, hello), TypeError, 'without "tls"');
  assertThrows(() => serve({ port: 0, tls, http3: {} }, hello), TypeError, "result of http3()");
  assertThrows(() => http3({ limits: { stream: 1 } }), RangeError, '"streams"');
  const clientCertificates = { authorities: [ca] };
  const guarded = () => serveTls({ port: 0, tls, clientCertificates, http3: http3() }, hello);
  await assertRejects(guarded, TypeError, "client certificates");
  const taken = new Deno.QuicEndpoint({ hostname: "127.0.0.1", port: 0 });
  const { port } = taken.addr;
  const error = await assertRejects(
    () => serveTls({ port, tls, http3: http3() }, hello),
    ListenError,
  );
  assertEquals(error.code, "in_use");
  const silent = Http3Client.connect(`https://127.0.0.1:${port}`, {
    limits: { headTimeoutMs: 50 },
  });
  assert((await assertRejects(() => silent, Http3Error)).message.includes(`127.0.0.1:${port}`));
  taken.close();
});

quicTest("the server's limit on connections covers HTTP/3", async () => {
  await using server = serve(
    { port: 0, tls, http3: http3(), limits: { connections: 1 }, log() {} },
    hello,
  );
  await using first = await Http3Client.connect(server.url, trusting);
  assertEquals(await (await first.fetch("/")).text(), "hello");
  await using second = await Http3Client.connect(server.url, trusting);
  await assertRejects(() => second.fetch("/"), Http3Error);
  assertEquals(server.stats().requests, 1);
});
