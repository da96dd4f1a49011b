// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts nginx and Chromium.
/** The production guide's nginx block, in front of applications with the guide's `trustedProxies`. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { text } from "node:stream/consumers";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { sleep } from "../../_internal/time.ts";
import { RedisChannelBackend, RedisClient } from "../../cache/redis_client/mod.ts";
import { App, connectWebSocket, csrf, EventChannel, serve, session } from "../../web/mod.ts";
import { startNginx, startRedis } from "./_test_servers.ts";

const OPTIONS = { port: 0, trustedProxies: ["loopback"] };
const PATIENT = { connectTimeoutMs: 120_000, commandTimeoutMs: 120_000 };
/** A little more than the default of `keepAliveMs`. */
const SILENCE_MS = 16_000;

function testWith(programs, name, run) {
  const missing = Object.keys(programs).find((program) => programs[program] === undefined);
  Deno.test(missing ? `${name} (needs ${missing})` : name, { ignore: !!missing }, async (t) => {
    using folder = temporaryFolder();
    Deno.chmodSync(folder.path, 0o755);
    await run(folder.path, t);
  });
}

/** Unlike `fetch()`, this sends any `Host`. */
function ask({ port }, path, { ca, ...options } = {}) {
  const target = { host: "127.0.0.1", port, path, agent: false, ...options };
  return new Promise((resolve, reject) => {
    const take = (response) =>
      text(response).then((body) => resolve({ body, headers: response.headers }), reject);
    const request = ca ? httpsRequest({ ...target, ca }, take) : httpRequest(target, take);
    request.on("error", reject).end();
  });
}

const nginx = findProgram("nginx");

testWith({ nginx }, "The guide's nginx block", async (folder, t) => {
  const app = new App().use(csrf()).use(session({ keys: ["a key for only this one test"] }))
    .ws("/echo", (socket) => socket.onMessage((message) => socket.send(message)))
    .get("/quiet", (c) =>
      c.sse(async (stream) => {
        await stream.comment();
        await sleep(SILENCE_MS, { signal: stream.signal });
        await stream.send({ data: "still here" });
      }, { keepAliveMs: 0 }))
    .get("/url", (c) => c.text(`${c.url} ${c.info.remoteAddr.hostname}`))
    .post("/form", (c) => c.text("saved"))
    .get("/login", (c) => {
      c.get("session").set("user", "ada");
      return c.text(c.url.protocol);
    });
  await using server = serve(OPTIONS, app);
  const certificates = makeCertificates();
  await using plain = await startNginx(folder, [server]);
  await using secure = await startNginx(folder, [server], certificates);
  const host = "desk.test:8080";
  const quiet = ask(plain, "/quiet").catch((error) => ({ body: `${error}` }));

  await t.step("passes on a WebSocket", async () => {
    await using socket = await connectWebSocket(`ws://127.0.0.1:${plain.port}/echo`);
    socket.send("hello");
    assertEquals(await socket.receive(), "hello");
  });

  await t.step("keeps the request's host and port", async () => {
    const { body } = await ask(plain, "/url", { headers: { host } });
    assertEquals(body, `http://${host}/url 127.0.0.1`);
  });

  await t.step("lets `csrf()` recognize a form by its `Origin` alone", async () => {
    const type = "application/x-www-form-urlencoded";
    const headers = { host, "origin": `http://${host}`, "content-type": type };
    assertEquals((await ask(plain, "/form", { method: "POST", headers })).body, "saved");
  });

  await t.step("tells of HTTPS, so that the session cookie is `Secure`", async () => {
    const { body, headers } = await ask(secure, "/login", { ca: certificates.ca });
    assertEquals(body, "https:");
    assertStringIncludes(headers["set-cookie"][0], "; Secure");
  });

  await t.step("replaces a client's own forwarded headers", async () => {
    const headers = {
      host,
      "x-forwarded-for": "203.0.113.7",
      "x-forwarded-host": "blue.test",
      "x-forwarded-proto": "https",
      "forwarded": "for=203.0.113.7;host=blue.test;proto=https",
    };
    assertEquals((await ask(plain, "/url", { headers })).body, `http://${host}/url 127.0.0.1`);
  });

  await t.step("keeps a quiet event stream open", async () => {
    assertEquals((await quiet).body, ":\n\ndata: still here\n\n");
  });
});

const PAGE = `<!doctype html><link rel="icon" href="data:,"><script>
  const seen = [];
  const source = new EventSource("/news");
  for (const type of ["ready", "gap", "message"]) {
    source.addEventListener(type, ({ data }) => seen.push(data || type));
  }
</script>`;

const programs = { nginx, "redis-server": findProgram("redis-server"), chromium: findChromium() };

testWith(programs, "Chromium's `EventSource` resumes on the other replica", async (folder) => {
  await using stack = new AsyncDisposableStack();
  const { port } = stack.use(await startRedis(folder));
  const replicas = [];
  while (replicas.length < 2) {
    const redis = stack.use(await RedisClient.connect({ port, ...PATIENT }));
    const backend = stack.use(await RedisChannelBackend.connect(redis));
    const news = new EventChannel({ backend, name: "news" });
    const app = new App()
      .get("/", (c) => c.html(PAGE))
      .get("/news", (c) => c.sse((stream) => news.sendTo(stream)));
    replicas.push({ redis, news, server: stack.use(serve(OPTIONS, app)) });
  }
  const proxy = stack.use(await startNginx(folder, replicas.map(({ server }) => server)));
  const browser = stack.use(await Chromium.launch(programs.chromium));

  const page = await browser.open(`http://127.0.0.1:${proxy.port}/`, 400, 300);
  await page.waitFor('seen.includes("ready")');
  const [first, other] = replicas.toSorted((a, b) => b.news.listeners - a.news.listeners);
  other.news.publish({ data: "before", retryMs: 500 });
  await page.waitFor('seen.includes("before")');

  await first.server.close();
  for (const data of ["away 1", "away 2"]) other.news.publish({ data });
  await page.waitFor('seen.includes("away 2")');
  assertEquals([first.news.listeners, other.news.listeners], [0, 1]);

  await other.redis.command("FLUSHALL");
  other.news.publish({ data: "covered by the notice" });
  await page.waitFor('seen.includes("gap")');
  other.news.publish({ data: "after" });
  await page.waitFor('seen.includes("after")');
  const seen = await page.evaluate("seen");
  assertEquals(seen.slice(0, 5), ["ready", "before", "away 1", "away 2", "gap"]);
});
