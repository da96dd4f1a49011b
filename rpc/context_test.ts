import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { sleep } from "../_internal/time.ts";
import { JsonSchema } from "../parser/json/mod.ts";
import { App, serve } from "../web/mod.ts";
import { BrowserRpcClient } from "./browser.ts";
import { callContext, CallVariable, RpcClient, RpcError, RpcServer } from "./mod.ts";

const user = new CallVariable<string>();
const Who = { am: () => [user.get(), callContext().request?.headers.get("x-user")] };

function appOf(server: RpcServer): App {
  return new App().use((c, next) => {
    user.set(c.req, c.req.headers.get("x-user")!.toUpperCase());
    return next();
  }).get("/_rpc_", (c) => server.fetch(c.req, c.info))
    .post("/_rpc_", (c) => server.post(c.req, c.info));
}

ifAllowed.test("`CallVariable` gives each connection the value of its own request", async () => {
  await using server = new RpcServer({ services: { Who } });
  await using http = serve({ port: 0 }, appOf(server));
  const url = `${http.url}/_rpc_`;
  await using ada = await RpcClient.connect(url, { headers: { "x-user": "ada" } });
  await using bob = await RpcClient.connect(url.replace("http", "ws"), {
    headers: { "x-user": "bob" },
  });
  await using direct = await RpcClient.connect(server);
  assertEquals(await ada.call("Who.am"), ["ADA", "ada"]);
  assertEquals(await bob.call("Who.am"), ["BOB", "bob"]);
  assertEquals(await direct.call("Who.am"), [undefined, undefined]);
});

ifAllowed.test("`callContext()` has the request's headers under `Deno.serve` (Deno)", async () => {
  const server = new RpcServer({ services: { Who } });
  const options = { port: 0, hostname: "127.0.0.1", onListen() {} };
  await using http = Deno.serve(options, appOf(server).fetch);
  await using _ = server;
  const headers = { "x-user": "ada" };
  await using client = await RpcClient.connect(`ws://127.0.0.1:${http.addr.port}/_rpc_`, {
    headers,
  });
  assertEquals(await client.call("Who.am"), ["ADA", "ada"]);
});

ifAllowed.test("`CallVariable` follows the latest request over fetch", async () => {
  const server = new RpcServer({ services: { Who } });
  await using http = serve({ port: 0 }, appOf(server));
  await using _ = server;
  let name = "ada";
  await using client = await BrowserRpcClient.connect(`${http.url}/_rpc_`, {
    transport: "fetch",
    headers: () => ({ "x-user": name }),
  });
  assertEquals(await client.call("Who.am"), ["ADA", "ada"]);
  name = "bob";
  assertEquals(await client.call("Who.am"), ["BOB", "bob"]);
});

Deno.test("`register()` takes Standard Schemas of one argument or of each", async () => {
  const point = JsonSchema.typed({ type: "object", properties: { x: { type: "number" } } });
  const validate = (value: unknown) => Promise.resolve({ value: value ?? "default" });
  const late = { "~standard": { version: 1, vendor: "test", validate } } as const;
  const callable = Object.assign(() => [], { "~standard": point["~standard"] });
  const echo = (...args: unknown[]) => args;
  const service = { one: echo, two: echo, all: echo };
  await using server = new RpcServer();
  server.register("S", service, { schemas: { one: point, two: [point, late], all: callable } });
  await using client = await RpcClient.connect(server);
  const stub = client.service<typeof service>("S");
  assertEquals(await stub.one({ x: 1 }), [{ x: 1 }]);
  assertEquals(await stub.two({}), [{}, "default"]);
  const refused = await assertRejects(async () => await stub.one({ x: "1" }), RpcError, "x: must");
  assertEquals([refused.code, refused.notStarted], ["invalid_argument", true]);
  await assertRejects(async () => await stub.two(1), RpcError, "argument 1: must be an object");
  await assertRejects(async () => await stub.one({}, 2), RpcError, "it takes at most 1");
  await assertRejects(async () => await stub.all({}), RpcError, "arguments: must be an object");
  const schemas = { one: {} as never };
  assertThrows(() => server.register("T", service, { schemas }), RpcError, "neither a function");
});

Deno.test("`CallVariable.get()` keeps each call's value across `await`", async () => {
  const gate = Promise.withResolvers<void>();
  const Slow = {
    async name() {
      await gate.promise;
      return user.get();
    },
    async *names() {
      for (let count = 0; count < 2; count++) {
        await sleep(0);
        yield user.get();
      }
    },
  };
  const seen: unknown[] = [];
  await using server = new RpcServer({
    services: { Slow },
    interceptors: [async (context, next) => {
      await sleep(0);
      user.set(context, context.metadata.user!);
      seen.push(user.get());
      if (seen.length === 2) gate.resolve();
      return await next();
    }],
  });
  await using client = await RpcClient.connect(server);
  const as = (user: string) => client.service<typeof Slow>("Slow", { metadata: { user } });

  assertEquals(await Promise.all([as("ada").name(), as("bob").name()]), ["ada", "bob"]);
  assertEquals(await Array.fromAsync(as("eve").names()), ["eve", "eve"]);
  assertEquals(seen, ["ada", "bob", "eve"]);
});

Deno.test("`CallVariable.get()` and `callContext()` say what to write outside of a call", () => {
  const error = assertThrows(() => user.get(), RpcError, "write get(context)");
  assertEquals(error.code, "unsupported");
  assertEquals(assertThrows(callContext, RpcError, "before its first await").code, "unsupported");
});
