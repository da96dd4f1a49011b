import { assert, assertEquals, assertLess } from "@std/assert";
import { gzipSync } from "node:zlib";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, serve } from "../../web/mod.ts";
import { callContext, RpcServer, RpcTarget } from "../mod.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

async function bundle(): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "bundle",
      "--platform=browser",
      "--minify",
      ...STD_FLAGS,
      `${import.meta.dirname}/../browser.ts`,
    ],
  }).output();
  assert(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

class Cart extends RpcTarget {
  total() {
    return 7;
  }
}

const Shop = {
  echo: (value: unknown) => value,
  user: () => callContext().metadata.user,
  cart: () => new Cart(),
  hang: () => new Promise(() => {}),
  fail() {
    throw Object.assign(new RangeError("Sold out"), { expose: true });
  },
  async *double(numbers: AsyncIterable<number>) {
    for await (const number of numbers) yield number * 2;
  },
};

const Files = { read: async (file: File) => `${file.name}: ${await file.text()}` };

ifAllowed.test("`rpc/browser` is under 31 KB gzipped and imports nothing", async () => {
  const script = await bundle();
  assertLess(gzipSync(script).length, 31_000);
  assertEquals(script.match(/\b(?:from|import|require)\s*\(?["']node:[\w/]+/g), null);
});

ifAllowed.test(`\`BrowserRpcClient\` runs in Chromium${reason}`, {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async (t) => {
  const script = await bundle();
  let server = new RpcServer({ services: { Shop } });
  await using _ = { [Symbol.asyncDispose]: () => server.close({ timeoutMs: 0 }) };
  const tokens: string[] = [];
  const app = new App();
  app.use((c, next) => {
    const { pathname, searchParams } = new URL(c.req.url);
    const token = searchParams.get("token") ?? c.req.headers.get("x-token");
    if (token !== null) tokens.push(token);
    const isKnown = c.req.headers.get("cookie") === "session=ada" || token?.startsWith("good");
    return pathname !== "/_rpc_" || isKnown ? next() : c.text("Log in", 401);
  });
  app.get("/connections", () => Response.json(server.stats().connections));
  app.get("/", (c) => c.text("Shop"));
  app.get(
    "/rpc.js",
    () => new Response(script, { headers: { "content-type": "text/javascript" } }),
  );
  app.get("/_rpc_", ({ req, info }) => server.fetch(req, info));
  app.post("/_rpc_", ({ req, info }) => server.post(req, info));
  await using web = serve({ port: 0, hostname: "127.0.0.1" }, app.fetch);
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(`http://127.0.0.1:${web.addr.port}/`, 800, 600);
  const run = (body: string) =>
    page.evaluate(`import("/rpc.js").then(async ({ BrowserRpcClient, ...rpc }) => { ${body} })`);

  await t.step("the app's middleware refuses it without credentials", async () => {
    const [code, message] = await run(`
      return BrowserRpcClient.connect("/_rpc_?token=secret").catch((e) => [e.code, e.message]);`);
    assertEquals([code, message.includes("secret"), tokens.splice(0)], ["unavailable", false, [
      "secret",
    ]]);
  });

  await t.step("it refuses headers for a WebSocket, and other kinds of URL", async () => {
    const errors = await run(`return [
      await BrowserRpcClient.connect("/_rpc_", { headers: {} }).catch((e) => e.name),
      await BrowserRpcClient.connect("tcp://" + location.host).catch((e) => e.code),
    ];`);
    assertEquals(errors, ["TypeError", "invalid_argument"]);
  });

  await t.step("it gets a fresh token for each connection", async () => {
    await run(`
      let count = 0;
      window.client = await BrowserRpcClient.connect(async () => "/_rpc_?token=good" + ++count);`);
    await server.close();
    server = new RpcServer({ services: { Shop, Files } });
    await page.waitFor("!client.stats().connected");
    assertEquals(
      await run(`return client.call("Shop.echo", [1]).finally(() => client.close());`),
      1,
    );
    assertEquals(tokens, ["good1", "good2"]);
  });

  await t.step("over fetch, every call takes its headers through the middleware", async () => {
    const results = await run(`
      const refused = await BrowserRpcClient.connect("/_rpc_", { transport: "fetch" })
        .catch((e) => [e.code, e.message.endsWith("responds with 401")]);
      let token = "good";
      const headers = async () => ({ "x-token": token });
      await using client = await BrowserRpcClient.connect("/_rpc_", { transport: "fetch", headers });
      const echo = (value) => client.call("Shop.echo", [value]).catch((e) => e.code);
      const first = await echo(1);
      token = "expired";
      const second = await echo(2);
      token = "good again";
      return [refused, first, second, await echo(3)];`);
    assertEquals(results, [["unavailable", true], 1, "unavailable", 3]);
    await page.waitFor(`fetch("/connections").then((r) => r.json()).then((count) => count === 0)`);
  });

  await t.step("`HttpRpcClient` sends a file, and sees the middleware's status", async () => {
    const results = await run(`
      const send = (headers) => new rpc.HttpRpcClient("/_rpc_", { headers })
        .call("Files.read", [new File(["tea"], "list.txt")]).catch((e) => e.status);
      return [await send({}), await send({ "x-token": "good" })];`);
    assertEquals(results, [401, "list.txt: tea"]);
  });

  const codecs = ["messagePackCodec", "cborCodec", "jsonCodec"];
  for (const [codec, transport] of codecs.flatMap((one) => [[one, "websocket"], [one, "fetch"]])) {
    await t.step(
      `a cookie lets it make every kind of call with ${codec} over ${transport}`,
      async () => {
        const results = await run(`
        document.cookie = "session=ada";
        const options = { codecs: [rpc.${codec}], metadata: { user: "ada" }, transport: "${transport}" };
        await using client = await BrowserRpcClient.connect("/_rpc_", options);
        const shop = client.service("Shop");
        const long = "é🙂".repeat(300_000);
        return [
          await shop.user(),
          await shop.echo(long) === long,
          await (await shop.cart()).total(),
          await Array.fromAsync(shop.double((async function* () { yield* [1, 2]; })())),
          await shop.fail().catch((e) => [e.name, e.message]),
          await client.call("Shop.hang", [], { timeoutMs: 10 }).catch((e) => e.code),
        ];`);
        assertEquals(results, ["ada", true, 7, [2, 4], ["RangeError", "Sold out"], "timeout"]);
      },
    );
  }
  assertEquals(page.problems.filter((problem) => !problem.includes('"source":"network"')), []);
});
