// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { connect, createServer } from "node:net";
import { until } from "../../../_internal/testing/until.ts";
import { acrossReleases, corrected, releaseOf } from "./releases.ts";

/** A policy that takes the endpoints in their order. */
const policy = (candidates) => candidates[0];
const ok = () => "ok";
const outcomeOf = (call) => call.catch((error) => error.code ?? error.name);

/** Starts a server for each function, which is its method `S.run`, and a client of all. */
async function startAll(rpc, methods, options, servers = rpc) {
  const start = (run, port = 0) => servers.RpcServer.start({ port, services: { S: { run } } });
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
async function startFreezable(rpc) {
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

corrected(
  "`BalancedClient` failed calls without trying a server that was up",
  { "0.5.0": ["unavailable", "unavailable"], now: ["ok", "ok"] },
  async (release) => {
    const rpc = await release.load("rpc");
    await using many = await startAll(rpc, [ok, ok, ok, ok], { policy });
    for (const at of [0, 1, 2]) await many.stop(at);

    await using one = await startAll(rpc, [ok], { retries: 0 });
    await one.stop(0);
    for (let call = 0; call < 5; call++) await outcomeOf(one.run());
    await one.restart(0);
    return [await outcomeOf(many.run()), await outcomeOf(one.run())];
  },
);

corrected(
  "`BalancedClient` kept calling a server that hung, if calls ended by `AbortSignal.timeout()`",
  { "0.5.0": 1, now: 0 },
  async (release) => {
    const rpc = await release.load("rpc");
    await using hung = await startFreezable(rpc);
    await using client = await rpc.BalancedClient.connect([hung.url], { keepAliveMs: 3_600_000 });
    await client.call("S.run");

    hung.freeze();
    const call = (ms) => outcomeOf(client.call("S.run", [], { signal: AbortSignal.timeout(ms) }));
    await call(10);
    // These calls wait for longer than a server may take to answer a ping.
    await Promise.all(Array(5).fill(1_200).map(call));
    const { length } = client.endpoints;
    hung.thaw();
    return length;
  },
);

acrossReleases(
  "calls fail at once by default while the only server hangs",
  { "0.5.0": true, now: true },
  async (release) => {
    const rpc = await release.load("rpc");
    await using hung = await startFreezable(rpc);
    await using client = await rpc.BalancedClient.connect([hung.url], { keepAliveMs: 3_600_000 });
    await client.call("S.run");

    hung.freeze();
    let error;
    await until(async () => {
      error = await client.call("S.run", [], { timeoutMs: 50 }).catch((error) => error);
      return error.code === "unavailable";
    });
    hung.thaw();
    return error.notStarted;
  },
);

acrossReleases(
  "calls fail at once until a resting server answers a ping, or its rest is over",
  { now: ["TimeoutError", "TimeoutError", "unavailable", "TimeoutError", "unavailable", "ok"] },
  async (release) => {
    const rpc = await release.load("rpc");
    let nowMs = 0;
    await using hung = await startFreezable(rpc);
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
    return [...outcomes, await client.call("S.run")];
  },
);

corrected(
  "`powerOfTwo()` and `leastLoaded()` gave most calls to the server that failed fastest",
  { "0.5.0": "the failing server", now: "the working server" },
  async (release) => {
    const rpc = await release.load("rpc");
    const [held, isHeld] = [Promise.withResolvers(), Promise.withResolvers()];
    let isHolding = true;
    const fail = () => Promise.reject(new Error("Removed"));
    const work = () => {
      isHeld.resolve();
      return isHolding ? held.promise : "ok";
    };
    let choose = (candidates) => candidates[1];
    await using all = await startAll(rpc, [fail, work], { policy: (...args) => choose(...args) });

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
    return failures > 20 ? "the failing server" : "the working server";
  },
);

acrossReleases(
  "a call outlasts an outage of all servers, whichever comes back",
  { "0.5.0": ["ok", "ok", "ok"], now: ["ok", "ok", "ok"] },
  async (release) => {
    const rpc = await release.load("rpc");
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
    return outcomes;
  },
);

acrossReleases(
  "errors that every server gives take none out of use",
  { "0.5.0": [0, 1, 2], now: [0, 1, 2] },
  async (release) => {
    const rpc = await release.load("rpc");
    let isKnown = false;
    const finds = [0, 1, 2].map((at) => () => isKnown ? at : Promise.reject(new Error("No user")));
    const avoided = [];
    const choose = rpc.powerOfTwo();
    const watch = (candidates, context) => {
      avoided.push(...candidates.filter(({ failing }) => failing));
      return choose(candidates, context);
    };
    await using all = await startAll(rpc, finds, { policy: watch });
    for (let call = 0; call < 30; call++) await outcomeOf(all.run());

    isKnown = true;
    const used = new Set();
    for (let call = 0; call < 100; call++) used.add(await all.run());
    return [...used, ...avoided.slice(0, 1).map(() => "avoided")].sort();
  },
);

acrossReleases(
  "a long poll that ends by `AbortSignal.timeout()` leaves a key at its server",
  { "0.5.0": [true, 3], now: [true, 3] },
  async (release) => {
    const rpc = await release.load("rpc");
    const polls = [0, 1, 2].map((at) => (waits) => waits ? new Promise(() => {}) : at);
    await using all = await startAll(rpc, polls, { policy: rpc.consistentHash() });
    const key = "room";
    const first = await all.run({ key });

    const poll = (signal) => outcomeOf(all.client.call("S.run", [true], { key, signal }));
    for (let call = 0; call < 5; call++) await poll(AbortSignal.timeout(15));
    const shared = AbortSignal.timeout(15);
    await Promise.all(Array.from({ length: 6 }, () => poll(shared)));
    return [await all.run({ key }) === first, all.client.endpoints.length];
  },
);

acrossReleases(
  "`RpcRegistry.remove()` takes the URL that was registered",
  { "0.5.0": [true, false, true, false, {}], now: [true, false, true, false, {}] },
  async (release) => {
    const rpc = await release.load("rpc");
    await using registry = await rpc.RpcRegistry.start({ port: 0 });
    const results = [];
    for (const url of ["tcp://0.0.0.0:4000", "tcp://[::]:4000"]) {
      const body = JSON.stringify({ url, ttlMs: 3_600_000 });
      await (await fetch(`${registry.url}/services/S`, { method: "PUT", body })).text();
      results.push(registry.remove("S", url), registry.remove("S", url));
    }
    return [...results, registry.services()];
  },
);

corrected(
  "An `RpcError` had `notStarted` although the method had run",
  {
    "0.5.0": { afterRetry: true, afterInterceptor: true, runs: 3 },
    now: { afterRetry: false, afterInterceptor: false, runs: 1 },
  },
  async (release) => {
    const rpc = await release.load("rpc");
    const crash = () => new Promise(() => void lost.stop(0));
    await using lost = await startAll(rpc, [crash], { idempotent: ["S.run"] });
    const afterRetry = await lost.run().catch((error) => error.notStarted);

    let runs = 0;
    const audit = async (_request, next) => {
      await next();
      throw new rpc.RpcError("unavailable", "Cannot reach the audit log", { notStarted: true });
    };
    await using audited = await startAll(rpc, [() => runs++], { interceptors: [audit] });
    const afterInterceptor = await audited.run().catch((error) => error.notStarted);
    return { afterRetry, afterInterceptor, runs };
  },
);

corrected(
  "`RpcRegistry` gave clients `0.0.0.0` as a server's address",
  { "0.5.0": [["tcp://0.0.0.0:4000"], []], now: [["tcp://127.0.0.1:4000"], []] },
  async (release) => {
    const rpc = await release.load("rpc");
    await using registry = await rpc.RpcRegistry.start({ port: 0 });
    const urls = () => registry.endpoints("S").endpoints.map(({ url }) => url);
    const lease = await rpc.registerEndpoint(registry.url, "S", "tcp://0.0.0.0:4000");
    const registered = urls();
    await lease.close();
    return [registered, urls()];
  },
);

const current = await releaseOf("now").load("rpc");
const everywhere = (result) => ({ "0.4.0": result, "0.5.0": result, now: result });

acrossReleases(
  "a client leaves a server that throws `NotHereError`",
  everywhere("ok"),
  async (release) => {
    const notHere = () => Promise.reject(new current.NotHereError("Removed"));
    await using all = await startAll(await release.load("rpc"), [notHere, ok], { policy }, current);
    return await all.run();
  },
);

acrossReleases(
  "a server's method that passes on `notStarted` runs once",
  everywhere(1),
  async (release) => {
    const rpc = await release.load("rpc");
    let runs = 0;
    const passOn = () => {
      runs++;
      throw new rpc.RpcError("unavailable", "Cannot reach the mailer", { notStarted: true });
    };
    await using all = await startAll(current, [passOn, passOn], {}, rpc);
    await outcomeOf(all.run());
    return runs;
  },
);

acrossReleases(
  "`subscribe()` resumes a server's stream",
  everywhere([1, 2, 3]),
  async (release) => {
    const rpc = await release.load("rpc");
    function* pages(lastId = 0) {
      yield { id: lastId + 1 };
      if (lastId < 2) throw new rpc.RpcError("unavailable", "Restarting");
    }
    await using all = await startAll(current, [pages], {}, rpc);
    return await Array.fromAsync(current.subscribe(all.client.service("S").run), ({ id }) => id);
  },
);

acrossReleases(
  "a client hears of `endStreamsOnClose`",
  everywhere("unavailable"),
  async (release) => {
    async function* wait() {
      yield await new Promise(() => {});
    }
    const limits = { shutdownTimeoutMs: 3_600_000 };
    const services = { S: { wait } };
    await using server = await current.RpcServer.start({
      services,
      limits,
      endStreamsOnClose: true,
    });
    await using client = await (await release.load("rpc")).RpcClient.connect(server.url);
    const stream = await client.call("S.wait");
    await server.close();
    return await outcomeOf(stream.next());
  },
);
