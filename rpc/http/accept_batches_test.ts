// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { encodeMessagePack } from "../message_pack.ts";
import { RpcServer } from "../server.ts";
import { acceptBatches, callContext, HttpRpcClient, RpcError, RpcHandler } from "./mod.ts";

function setUp({ server = {}, client = {}, wrap = acceptBatches } = {}) {
  const [started, aborted] = [Promise.withResolvers(), Promise.withResolvers()];
  const echoed = [];
  const Tools = {
    echo(value) {
      echoed.push(value);
      return value;
    },
    fill: (length) => "x".repeat(length),
    login: () => callContext().request.headers.get("authorization"),
    fail() {
      throw new RpcError("permission_denied", "No");
    },
    wait() {
      callContext().signal.addEventListener("abort", aborted.resolve);
      started.resolve();
      return aborted.promise.then(() => {});
    },
  };
  const handler = new RpcHandler({ services: { Tools }, ...server });
  const respond = wrap(handler);
  const queries = [];
  const fetch = (request) => {
    queries.push(new URL(request.url).search);
    return respond(request);
  };
  const caller = new HttpRpcClient("http://localhost/", { fetch, batch: true, ...client });
  const call = (method, args, options) => caller.call(`Tools.${method}`, args, options);
  return { Tools, call, queries, echoed, started: started.promise, aborted: aborted.promise };
}

function outcomesOf(calls) {
  return Promise.all(calls.map((call) => call.catch((error) => error.code)));
}

Deno.test("The calls of a batch have their own interceptors, limits and errors", async () => {
  const seen = { server: 0, client: 0 };
  const counting = (side) => [(_, next) => {
    seen[side]++;
    return next();
  }];
  const { call, queries } = setUp({
    server: { interceptors: counting("server"), limits: { messageBytes: 1_024 } },
    client: { interceptors: counting("client"), maxMessageBytes: 500 },
  });

  const cases = [
    [call("echo", [1]), 1],
    [call("fail"), "permission_denied"],
    [call("missing"), "not_found"],
    [call("echo", ["x".repeat(2_000)]), "too_large"],
    [call("fill", [600]), "too_large"],
    [call("echo", []), undefined],
  ];
  assertEquals(await outcomesOf(cases.map(([call]) => call)), cases.map(([, result]) => result));
  assertEquals([queries, seen], [["?batch=1"], { server: 4, client: 6 }]);
});

Deno.test("Only the calls of a batch that the server had no room for are sent again", async () => {
  const { call, echoed } = setUp({ server: { limits: { connections: 2 } } });
  assertEquals(await Promise.all([1, 2, 3].map((value) => call("echo", [value]))), [1, 2, 3]);
  assertEquals(echoed, [1, 2, 3]);
});

Deno.test("A batch has at most 100 calls, and none with a signal or a large body", async () => {
  const { call, queries } = setUp();
  const numbers = Array.from({ length: 102 }, (_, number) => number);
  const { signal } = new AbortController();
  const alone = [call("fill", [1], { signal }), call("echo", ["x".repeat(20_000)])];

  assertEquals(await Promise.all(numbers.map((number) => call("echo", [number]))), numbers);
  await Promise.all(alone);
  assertEquals(queries.sort(), ["?batch=1", "?batch=1", "?call=Tools.echo", "?call=Tools.fill"]);
});

Deno.test("Calls with different headers never share a request", async () => {
  const user = new AsyncLocalStorage();
  const headers = () => ({ authorization: user.getStore() });
  const { call, queries } = setUp({ client: { headers } });
  const names = ["ada", "bob", "ada", "bob"];
  assertEquals(await Promise.all(names.map((name) => user.run(name, () => call("login")))), names);
  assertEquals(queries, ["?batch=1", "?batch=1"]);
});

Deno.test("A call of a batch ends at its own deadline", async () => {
  const { call, aborted } = setUp({ server: { limits: { handleTimeoutMs: 20 } } });
  assertEquals(await outcomesOf([call("wait"), call("echo", [1])]), ["timeout", 1]);
  await aborted;
});

Deno.test("A call that is canceled before its batch leaves is not sent", async () => {
  const { call, echoed } = setUp();
  const calls = [1, 2, 3].map((value) => call("echo", [value]));
  calls[0].cancel();
  assertEquals(await outcomesOf(calls), ["canceled", 2, 3]);
  assertEquals(echoed, [2, 3]);
});

ifAllowed.test("A slow call holds no other back, and its method hears of its cancellation", async () => {
  const { Tools, started, aborted } = setUp();
  await using server = new RpcServer({ services: { Tools } });
  await using web = serve({ port: 0, hostname: "127.0.0.1" }, acceptBatches(server));
  const client = new HttpRpcClient(web.url, { batch: true });

  const slow = client.call("Tools.wait");
  assertEquals((await client.call("Tools.fill", [300_000])).length, 300_000);
  await started;
  slow.cancel();
  assertEquals(await outcomesOf([slow]), ["canceled"]);
  await aborted;
});

Deno.test("A server without `acceptBatches()` starts no call of a batch, and the error says so", async () => {
  const { call, echoed } = setUp({ wrap: (handler) => handler.fetch });
  for (const refused of [1, 2].map((value) => assertRejects(() => call("echo", [value])))) {
    const error = await refused;
    assertEquals([error.code, error.notStarted], ["unsupported", true]);
    assertMatch(error.message, /takes no batches.*acceptBatches\(\)/);
  }
  assertEquals(echoed, []);
});

Deno.test("The calls of a batch whose response is cut off fail, and are not sent again", async () => {
  const wrap = (handler) => async (request) => {
    const response = await acceptBatches(handler)(request);
    return new Response((await response.arrayBuffer()).slice(0, -1), response);
  };
  const { call, echoed } = setUp({ wrap });
  assertEquals(await outcomesOf([call("echo", [1]), call("echo", [2])]), [1, "unavailable"]);
  assertEquals(echoed, [1, 2]);
});

Deno.test("`acceptBatches()` refuses what is not a batch of its version", async () => {
  const respond = acceptBatches(new RpcHandler());
  const cases = [
    { name: "a later version", version: 2, calls: [], status: 400 },
    { name: "too many calls", calls: Array(101).fill(["A.b", 0]), status: 413 },
    { name: "missing bytes", calls: [["A.b", 5]], status: 400 },
    { name: "no list", calls: null, status: 400 },
  ];
  for (const { name, version = 1, calls, status } of cases) {
    const head = encodeMessagePack({ codec: "batch", calls });
    const body = new Uint8Array([0, 0, head.length >> 8, head.length, ...head]);
    const init = { method: "POST", headers: { "groundwork-rpc": "call/1" }, body };
    const response = await respond(new Request(`http://localhost/?batch=${version}`, init));
    assertEquals(response.status, status, name);
  }
  assertThrows(() => acceptBatches(new RpcHandler().fetch), TypeError, "pass an RpcHandler");
});
