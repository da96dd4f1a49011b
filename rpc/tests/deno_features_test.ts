// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests `Deno.serve()` and Temporal.
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, compress, logger } from "../../web/mod.ts";
import { RpcClient, RpcServer } from "../mod.ts";

const APPS = {
  "behind `logger()` and `compress()`": (rpc) =>
    new App().use(logger({ log() {} }), compress()).get("/_rpc_", (c) => rpc.fetch(c.req, c.info)),
  "when it is mounted": (rpc) => new App().mount("/_rpc_", rpc),
};

for (const [place, appOf] of Object.entries(APPS)) {
  ifAllowed.test(`\`RpcServer\` takes a WebSocket of \`Deno.serve()\` ${place}`, async () => {
    await using rpc = new RpcServer({ services: { Text: { hello: () => "Hello" } } });
    const options = { hostname: "127.0.0.1", port: 0, onListen() {} };
    await using server = Deno.serve(options, appOf(rpc).fetch);
    await using client = await RpcClient.connect(`ws://127.0.0.1:${server.addr.port}/_rpc_`);
    assertEquals(await client.call("Text.hello"), "Hello");
  });
}

Deno.test("a `URL` and a Temporal value reach a method and its schema as instances", async () => {
  const service = { typeOf: (link) => typeof link, year: (day) => day.year };
  const schemas = { year: ([day]) => [Temporal.PlainDate.from(day)] };
  await using server = new RpcServer().register("Cal", service, { schemas });
  await using client = await RpcClient.connect(server);

  assertEquals(await client.call("Cal.typeOf", [new URL("https://example.com/")]), "object");
  assertEquals(await client.call("Cal.year", [Temporal.PlainDate.from("2025-01-15")]), 2025);
});
