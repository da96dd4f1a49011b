// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import * as rpc from "../mod.ts";

const { BalancedClient, NotHereError, RpcClient, RpcError, RpcServer } = rpc;
/** A policy that takes the endpoints in their order. */
const policy = (candidates) => candidates[0];

/** Starts a server for each function, which is its method `S.run`. */
async function startAll(methods, options = {}, serverOptions = {}) {
  const calls = methods.map(() => 0);
  const start = (at, port = 0) => {
    const run = (...args) => {
      calls[at]++;
      return methods[at](...args);
    };
    return RpcServer.start({ port, services: { S: { run } }, ...serverOptions });
  };
  const servers = await Promise.all(methods.map((_method, at) => start(at)));
  const client = await BalancedClient.connect(servers.map(({ url }) => url), options);
  return {
    calls,
    client,
    run: (callOptions) => client.call("S.run", [], callOptions),
    stop: (at) => servers[at].close({ timeoutMs: 0 }),
    restart: async (at) => servers[at] = await start(at, servers[at].port),
    async [Symbol.asyncDispose]() {
      await client.close();
      await Promise.all(servers.map((server) => server.close()));
    },
  };
}

const ok = () => "ok";
const never = () => new Promise(() => {});
const throwing = (makeError) => () => {
  throw makeError();
};
const notHere = throwing(() => new NotHereError("This member was removed"));

ifAllowed.test("no call fails while one server is up, whichever stop and start (seeded)", async () => {
  for (const seed of drawSeeds(3, { first: 0 })) {
    const random = new Random(seed);
    const count = 3 + 2 * random.below(3);
    await using all = await startAll(Array(count).fill(ok), { idempotent: ["S.*"] });
    const down = new Set();

    for (let step = 0; step < 25; step++) {
      const at = random.below(count);
      if (down.delete(at)) await all.restart(at);
      else if (down.size < count - 1) {
        down.add(at);
        await all.stop(at);
      }
      const results = await Promise.all(Array.from({ length: 30 }, () => all.run()));
      assertEquals(new Set(results), new Set(["ok"]), `seed ${seed}`);
    }
  }
});

for (const options of [{}, { circuitBreaker: { failures: 1, openMs: 3_600_000 }, retries: 0 }]) {
  ifAllowed.test(`the first call after an outage works, with ${JSON.stringify(options)}`, async () => {
    await using all = await startAll([ok, ok, ok], options);
    for (const at of [0, 1, 2]) await all.stop(at);
    while (all.client.endpoints.length > 0) {
      assert((await assertRejects(all.run, RpcError)).notStarted);
    }

    await all.restart(2);
    assertEquals(await all.run(), "ok");
    assertEquals(all.client.endpoints.length, 1);
  });
}

ifAllowed.test("a circuit breaker of the program's own still shields a server that times out", async () => {
  await using all = await startAll([never], { circuitBreaker: { failures: 1, openMs: 3_600_000 } });
  await assertRejects(() => all.run({ timeoutMs: 20 }), RpcError);
  const refusal = await assertRejects(all.run, RpcError, "all endpoints rest");
  assertEquals([refusal.code, refusal.notStarted], ["unavailable", true]);
});

ifAllowed.test("a NotHereError sends any call to another server, and puts its own to rest", async () => {
  await using all = await startAll([notHere, notHere, notHere, notHere, ok], { policy });
  for (let call = 0; call < 100; call++) assertEquals(await all.run(), "ok");
  assertEquals(all.client.endpoints.length, 1);
  assertEquals(all.calls[4], 100);
  assertLess(all.calls[0], 25);
});

ifAllowed.test("a call that every server turns away has not started, and obeys retries", async () => {
  for (const [options, calls] of [[{}, [3, 3, 3, 3]], [{ retries: 1 }, [1, 1, 0, 0]]]) {
    await using all = await startAll(Array(4).fill(notHere), { policy, ...options });
    const error = await assertRejects(all.run, RpcError, "was removed");
    assertEquals([error.code, error.notStarted, all.calls], ["unavailable", true, calls]);
  }
});

ifAllowed.test("a method that passes on another call's failure is not run again", async () => {
  await using mailer = new RpcServer({ services: { Mail: { send: notHere } } });
  await using mail = await RpcClient.connect(mailer);
  const passOn = [
    () => mail.call("Mail.send"),
    () => mail.call("Mail.missing"),
    throwing(() => new RpcError("unavailable", "Cannot connect", { notStarted: true })),
  ];

  for (const method of passOn) {
    for (const serverOptions of [{}, { interceptors: [async (_call, next) => await next()] }]) {
      await using all = await startAll([method, method], { policy }, serverOptions);
      const error = await assertRejects(all.run, RpcError);
      assertEquals([error.notStarted, all.calls], [false, [1, 0]]);
    }
  }
});

ifAllowed.test("a call is not repeated when a client's interceptor fails after it", async () => {
  const audit = async (_request, next) => {
    await next();
    throw new RpcError("unavailable", "Cannot reach the audit log", { notStarted: true });
  };
  await using all = await startAll([ok, ok], { policy, interceptors: [audit] });
  const error = await assertRejects(all.run, RpcError, "audit log");
  assertEquals([error.notStarted, all.calls], [false, [1, 0]]);

  const interceptors = [(_request, next) => next()];
  await using moved = await startAll([notHere, ok], { policy, interceptors });
  assertEquals(await moved.run(), "ok");
});

ifAllowed.test("a NotHereError in the middle of a stream does not say that it has not started", async () => {
  await using all = await startAll([function* () {
    yield 1;
    notHere();
  }]);
  const error = await assertRejects(() => Array.fromAsync(all.run()), RpcError);
  assertEquals([error.code, error.notStarted], ["unavailable", false]);
});

ifAllowed.test("an HttpRpcClient sends a call again after a NotHereError", async () => {
  let calls = 0;
  const run = () => ++calls < 2 ? notHere() : "ok";
  await using server = new RpcServer({ services: { S: { run } } });
  await using client = new rpc.HttpRpcClient("http://localhost/_rpc_", { fetch: server.post });
  assertEquals([await client.call("S.run"), calls], ["ok", 2]);
});

for (const name of ["powerOfTwo", "leastLoaded"]) {
  ifAllowed.test(`under ${name}(), a server whose method fails at once loses its share`, async () => {
    const slow = () => new Promise((resolve) => setTimeout(resolve, 1));
    const broken = throwing(() => new Error("Removed"));
    await using all = await startAll([broken, slow], { policy: rpc[name]() });
    await Promise.all(Array.from({ length: 8 }, async () => {
      for (let call = 0; call < 100; call++) await all.run().catch(() => {});
    }));
    assertLess(all.calls[0], 200);
    assertEquals(all.client.endpoints.length, 2);
  });
}

ifAllowed.test("a method's errors move no call under a policy that ignores load", async () => {
  const broken = throwing(() => new Error("No such user"));
  await using all = await startAll([broken, ok], { policy: rpc.roundRobin() });
  for (let call = 0; call < 40; call++) await all.run().catch(() => {});
  assertEquals(all.calls, [20, 20]);
});

ifAllowed.test("a server that answers pings does not rest if calls are canceled or end by AbortSignal.timeout()", async () => {
  await using all = await startAll([never, ok], { policy });
  for (let call = 0; call < 6; call++) {
    const running = all.run();
    running.cancel();
    await assertRejects(() => running, RpcError);
  }
  assertEquals(all.client.endpoints.length, 2);

  for (let call = 0; call < 5; call++) {
    await assertRejects(() => all.run({ signal: AbortSignal.timeout(20) }), DOMException);
  }
  assertEquals(all.client.endpoints.length, 2);
});

Deno.test("a CodecError says whether its call was sent", async () => {
  const S = { echo: (value) => value, make: () => new WeakMap() };
  await using server = new RpcServer({ services: { S }, errorFields: true });
  await using connected = await RpcClient.connect(server);
  await using http = new rpc.HttpRpcClient("http://localhost/_rpc_", { fetch: server.post });
  const cycle = {};
  cycle.self = cycle;

  for (const client of [connected, http]) {
    for (const value of [{ run() {} }, Symbol(), cycle, new WeakMap()]) {
      const error = await assertRejects(() => client.call("S.echo", [value]), rpc.CodecError);
      assertEquals(error.notStarted, true);
    }
    const late = await assertRejects(() => client.call("S.make"), rpc.RemoteError);
    assertEquals([late.name, late.notStarted], ["CodecError", undefined]);
  }
});

ifAllowed.test("A call that no server takes fails with the reason of the one that answered", async () => {
  const save = () => Promise.reject(new NotHereError("There is no leader"));
  const start = () => RpcServer.start({ port: 0, services: { S: { save } } });
  await using survivor = await start();
  const others = [await start(), await start()];
  const urls = [survivor.url, ...others.map(({ url }) => url)];
  for (const server of others) await server.close();

  const policy = (candidates) => candidates[0];
  await using client = await BalancedClient.connect(urls, { policy, retries: 2 });
  const error = await assertRejects(() => client.call("S.save"), RpcError, "There is no leader");
  assertEquals(error.notStarted, true);
});
