// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { connect, createServer } from "node:net";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import * as rpc from "../mod.ts";

/** A policy that takes the endpoints in their order. */
const policy = (candidates) => candidates[0];
const ok = () => "ok";
const outcomeOf = (call) => call.catch((error) => error.code ?? error.name);

/** Starts a server for each function, which is its method `S.run`, and a client of all. */
async function startAll(methods, options) {
  const start = (run, port = 0) => rpc.RpcServer.start({ port, services: { S: { run } } });
  const running = await Promise.all(methods.map((run) => start(run)));
  const client = await rpc.BalancedClient.connect(running.map(({ url }) => url), options);
  return {
    client,
    run: (callOptions) => client.call("S.run", [], callOptions),
    stop: (at) => running[at].close({ timeoutMs: 0 }),
    restart: async (at) => running[at] = await start(methods[at], running[at].port),
    async [Symbol.asyncDispose]() {
      await client.close();
      await Promise.all(running.map((server) => server.close()));
    },
  };
}

/** Starts a server behind a relay that can stop passing on requests, as if the process were stopped. */
async function startFreezable() {
  const server = await rpc.RpcServer.start({ port: 0, services: { S: { run: ok } } });
  const links = [];
  const relay = createServer((near) => {
    const far = connect(server.port, "127.0.0.1");
    for (const socket of [near, far]) socket.on("error", () => {});
    near.pipe(far).pipe(near);
    links.push({ near, far });
  });
  await new Promise((resolve) => relay.listen(0, "127.0.0.1", resolve));

  return {
    url: `tcp://127.0.0.1:${relay.address().port}`,
    freeze: () => links.forEach(({ near, far }) => near.unpipe(far)),
    thaw: () => links.forEach(({ near, far }) => near.pipe(far)),
    async [Symbol.asyncDispose]() {
      for (const socket of links.flatMap(Object.values)) socket.destroy();
      await new Promise((resolve) => relay.close(resolve));
      await server.close();
    },
  };
}

ifAllowed.test("a call tries every server that may be up", async () => {
  await using many = await startAll([ok, ok, ok, ok], { policy });
  for (const at of [0, 1, 2]) await many.stop(at);

  await using one = await startAll([ok], { retries: 0 });
  await one.stop(0);
  for (let call = 0; call < 5; call++) await outcomeOf(one.run());
  await one.restart(0);
  assertEquals([await outcomeOf(many.run()), await outcomeOf(one.run())], ["ok", "ok"]);
});

ifAllowed.test("a server that hangs goes out of use, if calls end by `AbortSignal.timeout()`", async () => {
  await using hung = await startFreezable();
  await using client = await rpc.BalancedClient.connect([hung.url], { keepAliveMs: 3_600_000 });
  await client.call("S.run");

  hung.freeze();
  const call = (ms) => outcomeOf(client.call("S.run", [], { signal: AbortSignal.timeout(ms) }));
  await call(10);
  // These calls wait for longer than a server may take to answer a ping.
  await Promise.all(Array(5).fill(1_200).map(call));
  const { length } = client.endpoints;
  hung.thaw();
  assertEquals(length, 0);
});

ifAllowed.test("calls fail at once by default while the only server hangs", async () => {
  await using hung = await startFreezable();
  await using client = await rpc.BalancedClient.connect([hung.url], { keepAliveMs: 3_600_000 });
  await client.call("S.run");

  hung.freeze();
  let error;
  await until(async () => {
    error = await client.call("S.run", [], { timeoutMs: 50 }).catch((error) => error);
    return error.code === "unavailable";
  });
  hung.thaw();
  assertEquals(error.notStarted, true);
});

ifAllowed.test("calls fail at once until a resting server answers a ping, or its rest is over", async () => {
  let nowMs = 0;
  await using hung = await startFreezable();
  await using client = await rpc.BalancedClient.connect([hung.url], {
    keepAliveMs: 3_600_000,
    retries: 0,
    circuitBreaker: { failures: 1, now: () => nowMs },
  });
  await client.call("S.run");

  hung.freeze();
  const outcomes = [];
  for (const stepMs of [0, 1_000, 0, 10_000, 0]) {
    nowMs += stepMs;
    const deadline = new AbortController();
    const call = client.call("S.run", [], { signal: deadline.signal });
    setTimeout(() => deadline.abort(new DOMException("Late", "TimeoutError")));
    outcomes.push(
      await call.catch((error) => error instanceof rpc.RpcError ? error.code : error.name),
    );
  }

  hung.thaw();
  await until(async () => await outcomeOf(client.call("S.run")) === "ok");
  assertEquals([...outcomes, await client.call("S.run")], [
    "TimeoutError",
    "TimeoutError",
    "unavailable",
    "TimeoutError",
    "unavailable",
    "ok",
  ]);
});

ifAllowed.test("`leastLoaded()` avoids the server that fails fastest", async () => {
  const [held, isHeld] = [Promise.withResolvers(), Promise.withResolvers()];
  let isHolding = true;
  const fail = () => Promise.reject(new Error("Removed"));
  const work = () => {
    isHeld.resolve();
    return isHolding ? held.promise : "ok";
  };
  let choose = (candidates) => candidates[1];
  await using all = await startAll([fail, work], { policy: (...args) => choose(...args) });

  // The working server has a call in progress, so the failing one always looks less loaded.
  const running = all.run();
  await isHeld.promise;
  isHolding = false;
  choose = rpc.roundRobin();
  for (let call = 0; call < 20; call++) await outcomeOf(all.run());

  choose = rpc.leastLoaded();
  let failures = 0;
  for (let call = 0; call < 40; call++) await all.run().catch(() => failures++);
  held.resolve();
  await running;
  assertEquals(failures > 20 ? "the failing server" : "the working server", "the working server");
});

ifAllowed.test("a call outlasts an outage of all servers, whichever comes back", async () => {
  const outcomes = [];
  for (const [count, options] of [[3, {}], [3, { retries: 2 }], [4, { retries: 3 }]]) {
    // Each pause draws a random number, and the last server is back for the last retry.
    let pauses = 0;
    const random = () => {
      pauses++;
      return 0;
    };
    const refuse = () => {
      throw new rpc.RpcError("unavailable", "Starting", { notStarted: true });
    };
    const start = (_, at) =>
      rpc.RpcServer.start({
        port: 0,
        services: { S: { run: ok } },
        interceptors: [(_call, next) => at === count - 1 && pauses >= at ? next() : refuse()],
      });

    await using stack = new AsyncDisposableStack();
    const servers = await Promise.all(Array.from({ length: count }, start));
    const urls = servers.map((server) => stack.use(server).url);
    const settings = { ...options, policy, backoff: { random } };
    await using client = await rpc.BalancedClient.connect(urls, settings);
    outcomes.push(await outcomeOf(client.call("S.run")));
  }
  assertEquals(outcomes, ["ok", "ok", "ok"]);
});

ifAllowed.test("errors that every server gives take none out of use", async () => {
  let isKnown = false;
  const finds = [0, 1, 2].map((at) => () => isKnown ? at : Promise.reject(new Error("No user")));
  const avoided = [];
  const choose = rpc.powerOfTwo();
  const watch = (candidates, context) => {
    avoided.push(...candidates.filter(({ failing }) => failing));
    return choose(candidates, context);
  };
  await using all = await startAll(finds, { policy: watch });
  for (let call = 0; call < 30; call++) await outcomeOf(all.run());

  isKnown = true;
  const used = new Set();
  for (let call = 0; call < 100; call++) used.add(await all.run());
  assertEquals([...used, ...avoided.slice(0, 1).map(() => "avoided")].sort(), [0, 1, 2]);
});

ifAllowed.test("a long poll that ends by `AbortSignal.timeout()` leaves a key at its server", async () => {
  const polls = [0, 1, 2].map((at) => (waits) => waits ? new Promise(() => {}) : at);
  await using all = await startAll(polls, { policy: rpc.consistentHash() });
  const key = "room";
  const first = await all.run({ key });

  const poll = (signal) => outcomeOf(all.client.call("S.run", [true], { key, signal }));
  for (let call = 0; call < 5; call++) await poll(AbortSignal.timeout(15));
  const shared = AbortSignal.timeout(15);
  await Promise.all(Array.from({ length: 6 }, () => poll(shared)));
  assertEquals([await all.run({ key }) === first, all.client.endpoints.length], [true, 3]);
});

ifAllowed.test("`RpcRegistry.remove()` takes the URL that was registered", async () => {
  await using registry = await rpc.RpcRegistry.start({ port: 0 });
  const results = [];
  for (const url of ["tcp://0.0.0.0:4000", "tcp://[::]:4000"]) {
    const body = JSON.stringify({ url, ttlMs: 3_600_000 });
    await (await fetch(`${registry.url}/services/S`, { method: "PUT", body })).text();
    results.push(registry.remove("S", url), registry.remove("S", url));
  }
  assertEquals([...results, registry.services()], [true, false, true, false, {}]);
});

ifAllowed.test("an `RpcError` lacks `notStarted` once the method has run", async () => {
  const crash = () => new Promise(() => void lost.stop(0));
  await using lost = await startAll([crash], { idempotent: ["S.run"] });
  const afterRetry = await lost.run().catch((error) => error.notStarted);

  let runs = 0;
  const audit = async (_request, next) => {
    await next();
    throw new rpc.RpcError("unavailable", "Cannot reach the audit log", { notStarted: true });
  };
  await using audited = await startAll([() => runs++], { interceptors: [audit] });
  const afterInterceptor = await audited.run().catch((error) => error.notStarted);
  assertEquals({ afterRetry, afterInterceptor, runs }, {
    afterRetry: false,
    afterInterceptor: false,
    runs: 1,
  });
});

ifAllowed.test("`RpcRegistry` lists the sender's address in place of `0.0.0.0`", async () => {
  await using registry = await rpc.RpcRegistry.start({ port: 0 });
  const urls = () => registry.endpoints("S").endpoints.map(({ url }) => url);
  const lease = await rpc.registerEndpoint(registry.url, "S", "tcp://0.0.0.0:4000");
  const registered = urls();
  await lease.close();
  assertEquals([registered, urls()], [["tcp://127.0.0.1:4000"], []]);
});

ifAllowed.test("`subscribe()` resumes a server's stream", async () => {
  function* pages(lastId = 0) {
    yield { id: lastId + 1 };
    if (lastId < 2) throw new rpc.RpcError("unavailable", "Restarting");
  }
  await using all = await startAll([pages], {});
  assertEquals(await Array.fromAsync(rpc.subscribe(all.client.service("S").run), ({ id }) => id), [
    1,
    2,
    3,
  ]);
});

ifAllowed.test("a client hears of `endStreamsOnClose`", async () => {
  async function* wait() {
    yield await new Promise(() => {});
  }
  const limits = { shutdownTimeoutMs: 3_600_000 };
  const services = { S: { wait } };
  await using server = await rpc.RpcServer.start({
    services,
    limits,
    endStreamsOnClose: true,
  });
  await using client = await rpc.RpcClient.connect(server.url);
  const stream = await client.call("S.wait");
  await server.close();
  assertEquals(await outcomeOf(stream.next()), "unavailable");
});
