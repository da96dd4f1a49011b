import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { callContext, HttpRpcClient, RemoteError, RpcError, RpcHandler } from "./mod.ts";

const ADDRESS = "http://localhost/";

/** A handler whose method waits for its gate, and a call of it that has begun. */
async function waitingCall(options = {}) {
  const started = Promise.withResolvers<void>();
  const gate = Promise.withResolvers<number>();
  const wait = () => {
    started.resolve();
    return gate.promise;
  };
  const handler = new RpcHandler({ services: { Gate: { wait } }, ...options });
  const client = new HttpRpcClient(ADDRESS, { fetch: handler.fetch, retries: 0 });
  const outcome = client.call("Gate.wait").catch((error) => error.code);
  await started.promise;
  return { handler, client, gate, outcome };
}

Deno.test("`RpcHandler` asks for its password, and passes the client's address on", async () => {
  const remoteAddr = { transport: "tcp", hostname: "127.0.0.1", port: 7 };
  const handler = new RpcHandler({ password: "tea" })
    .register("Who", { am: () => callContext().remoteAddr });
  const call = (authorization: string) =>
    new HttpRpcClient(ADDRESS, {
      fetch: (request) => handler.fetch(request, { remoteAddr }),
      metadata: { authorization },
    }).call("Who.am");

  assertEquals(await call("Bearer tea"), remoteAddr);
  assertEquals(
    (await assertRejects(() => call("Bearer milk"), RemoteError)).code,
    "unauthenticated",
  );
  assertThrows(() => new RpcHandler({ password: undefined! }), TypeError, "RpcHandler");
});

Deno.test("`RpcHandler` tells other clients what they need", async () => {
  for (const [method, status] of [["GET", 405], ["POST", 400]] as const) {
    const response = await new RpcHandler().fetch(new Request(ADDRESS, { method }));
    assertEquals(response.status, status);
    assertStringIncludes(await response.text(), "RpcServer");
  }
});

Deno.test("`RpcHandler` ends a call at its deadline", async () => {
  const clock = new ManualClock();
  const { handler, outcome } = await waitingCall({ clock, limits: { handleTimeoutMs: 50 } });
  await clock.advance(49);
  assertEquals(handler.stats().active, 1);
  await clock.advance(1);
  assertEquals(await outcome, "timeout");
});

Deno.test("`RpcHandler.close()` finishes its calls, and refuses new ones", async () => {
  const { handler, client, gate, outcome } = await waitingCall();
  const closed = handler.close({ timeoutMs: 600_000 });
  await assertRejects(() => client.call("Gate.wait"), RpcError, "closing");
  gate.resolve(7);
  await closed;
  assertEquals([await outcome, handler.stats().calls], [7, 1]);
});

Deno.test("`RpcHandler` reads a body of a declared length without a stream, within its limit", async () => {
  const services = { Text: { size: (text: string) => text.length } };
  const handler = new RpcHandler({ services, limits: { messageBytes: 1_000 } });
  let streams = 0;
  const call = (text: string, headers: Record<string, string>) => {
    const fetch = (request: Request) => {
      for (const [name, value] of Object.entries(headers)) request.headers.set(name, value);
      const get = () => {
        streams++;
        return Reflect.get(Request.prototype, "body", request);
      };
      return handler.fetch(Object.defineProperty(request, "body", { get }));
    };
    return new HttpRpcClient(ADDRESS, { fetch }).call("Text.size", [text]).catch(({ code }) =>
      code
    );
  };
  const declared = { "content-length": "100" };
  const long = "a".repeat(2_000);

  assertEquals([await call("tea", declared), await call(long, declared)], [3, "too_large"]);
  assertEquals(streams, 0);

  assertEquals(await call(long, { ...declared, "transfer-encoding": "chunked" }), "too_large");
  assertEquals(await call(long, { ...declared, "content-encoding": "gzip" }), "too_large");
  assertEquals(streams, 2);
});
