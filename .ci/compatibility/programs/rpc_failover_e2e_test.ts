// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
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
  { "0.5.0": 2, now: 1 },
  async (release) => {
    const hang = () => new Promise(() => {});
    await using all = await startAll(await release.load("rpc"), [hang, ok], { policy });
    for (let call = 0; call < 5; call++) {
      await outcomeOf(all.run({ signal: AbortSignal.timeout(20) }));
    }
    return all.client.endpoints.length;
  },
);

corrected(
  "`powerOfTwo()` and `leastLoaded()` gave most calls to the server that failed fastest",
  { "0.5.0": "the failing server", now: "the working server" },
  async (release) => {
    const fail = () => Promise.reject(new Error("Removed"));
    const work = () => new Promise((resolve) => setTimeout(resolve, 300));
    await using all = await startAll(await release.load("rpc"), [fail, work]);
    let failures = 0;
    let calls = 0;
    await Promise.all(Array.from({ length: 8 }, async () => {
      while (calls++ < 80) await all.run().catch(() => failures++);
    }));
    return failures > 40 ? "the failing server" : "the working server";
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
