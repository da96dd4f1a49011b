// @ts-nocheck: tests need no type annotations
import { AsyncLocalStorage } from "node:async_hooks";
import { fileURLToPath } from "node:url";
import { assertEquals } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import * as http2 from "../../web/http2/mod.ts";
import * as http3 from "../../web/http3/mod.ts";
import { MIDDLEWARE as CATALOG, unlistedExports } from "../../web/middleware/_test_catalog.ts";
import * as web from "../../web/mod.ts";
import { BrowserRpcClient } from "../browser.ts";
import * as grpc from "../grpc/mod.ts";
import * as rpc from "../mod.ts";
import { checkUsers } from "./_test_users.ts";
import { MIDDLEWARE, RESPONSES } from "./_test_users_app.ts";

Deno.test("the test of several users knows every exported middleware", () => {
  const unknown = Object.keys(CATALOG).filter((name) => !(name in MIDDLEWARE || name in RESPONSES));
  assertEquals([...unknown, ...unlistedExports()], []);
});

ifAllowed.test("users who share connections get what they get alone (seeded)", async () => {
  const folder = fileURLToPath(new URL("testdata/site", import.meta.url));
  const quic = "QuicEndpoint" in Deno && { http3, certificates: makeCertificates() };
  const library = { web, http2, rpc, grpc, folder, ...quic };

  let unreached;
  let cases = 0;
  for (const seed of drawSeeds(120)) {
    const { failures, missed } = await checkUsers(library, seed, 1);
    assertEquals(failures, []);
    unreached = missed.filter((name) => unreached?.includes(name) ?? true);
    cases++;
  }
  if (IS_SHORT_FORM || cases >= 500) assertEquals(unreached, []);
});

ifAllowed.test("an RPC connection keeps the stores of the request that opened it", async () => {
  const tenant = new AsyncLocalStorage();
  function swap() {
    const before = tenant.getStore();
    tenant.enterWith("an earlier call");
    return before;
  }
  const server = new rpc.RpcServer({ services: { S: { swap } } });
  const app = new web.App()
    .use("/:name", (c, next) => c.param("name") === "red" ? tenant.run("red", next) : next())
    .get("/:name", (c) => server.fetch(c.req, c.info))
    .post("/:name", (c) => server.post(c.req, c.info));
  await using site = web.serve({ port: 0 }, app);
  await using _closedFirst = server;

  const connectors = [
    (url) => BrowserRpcClient.connect(url, { transport: "fetch" }),
    (url) => rpc.RpcClient.connect(url.replace("http", "ws")),
    (url) => rpc.RpcClient.connect(url),
  ];
  for (const connect of connectors) {
    await using red = await connect(`${site.url}/red`);
    await using guest = await connect(`${site.url}/guest`);

    const seen = [];
    for (const client of [red, guest, red, guest]) seen.push(await client.call("S.swap"));
    assertEquals(seen, ["red", undefined, "red", undefined], String(connect));
  }
});
