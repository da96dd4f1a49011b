/** Calls that are queued, cancelled, retried or pipelined: nothing runs twice, leaks or is cut short silently. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { streamPair } from "../../web/mod.ts";
import {
  BalancedClient,
  callContext,
  RemoteError,
  RpcClient,
  type RpcClientOptions,
  RpcError,
  RpcRegistry,
  RpcServer,
  type RpcServerOptions,
  RpcTarget,
} from "../mod.ts";

async function start<T extends object>(
  service: T,
  options: RpcServerOptions = {},
  clientOptions: RpcClientOptions = {},
) {
  const server = await RpcServer.start({ services: { S: service }, ...options });
  const client = await RpcClient.connect(server.url, clientOptions);
  return {
    server,
    client,
    remote: client.service<T>("S"),
    async [Symbol.asyncDispose]() {
      await client.close();
      await server.close();
    },
  };
}

const echo = (value: unknown) => value;
const collect = (items: AsyncIterable<unknown>) => Array.fromAsync(items);

async function* ticks() {
  for (let tick = 0; tick < 3; tick++) yield await delay(5).then(() => tick);
}

ifAllowed.test("an argument stream that is cut off throws in the method", async () => {
  for (const code of ["canceled", "timeout"]) {
    const outcome = Promise.withResolvers<string>();
    await using rpc = await start({
      upload: (items: AsyncIterable<unknown>) =>
        collect(items).then(() => "complete", (error) => error.code).then(outcome.resolve),
    }, { limits: { handleTimeoutMs: code === "timeout" ? 20 : Infinity } });
    const call = rpc.client.call("S.upload", [new ReadableStream()]);
    if (code === "canceled") call.cancel();
    await assertRejects(() => call, RpcError);
    assertEquals(await outcome.promise, code);
  }
});

ifAllowed.test("a method that ran is not retried because a call of its own never started", async () => {
  let runs = 0;
  await using rpc = await start({
    pay() {
      runs++;
      throw new RpcError("unavailable", "Cannot connect to the mailer", { notStarted: true });
    },
  });
  await using client = await BalancedClient.connect([rpc.server.url]);
  const error = await assertRejects(() => client.call("S.pay"), RpcError);
  assertEquals([runs, error.notStarted], [1, false]);
});

ifAllowed.test("large calls in both directions at once do not deadlock", async () => {
  await using rpc = await start({ echo });
  const bytes = new Uint8Array(4_000_000);
  const calls = [];
  for (let i = 0; i < 16; i++) {
    calls.push(rpc.client.call("S.echo", [bytes], { timeoutMs: 60_000 }));
    if (i === 11) await Promise.resolve();
  }
  for (const result of await Promise.all(calls)) {
    assertEquals((result as Uint8Array).length, bytes.length);
  }
});

ifAllowed.test("metadata reaches methods behind an async interceptor, and those of returned objects", async () => {
  class Session extends RpcTarget {
    user() {
      return callContext().metadata.user;
    }
  }
  await using rpc = await start({ open: () => new Session() }, {
    interceptors: [(_context, next) => delay(1).then(next)],
  }, { metadata: { user: "ada" } });
  assertEquals(await (await rpc.remote.open()).user(), "ada");
  assertEquals(await rpc.remote.open().result.user(), "ada");
});

ifAllowed.test("an error subclass keeps its class name, and no stack travels inside an object", async () => {
  class OutOfStock extends Error {}
  await using rpc = await start({
    buy: () => Promise.reject(new OutOfStock("none", { cause: { inner: new Error("x") } })),
  });
  const error = await assertRejects(() => rpc.client.call("S.buy"), RemoteError);
  assertEquals(error.name, "OutOfStock");
  assertEquals(error.cause, undefined);
});

ifAllowed.test("bad metadata, a long name or an unknown method fail one call only", async () => {
  await using rpc = await start({ echo });
  const metadata = { id: 5 as never };
  await assertRejects(() => rpc.client.call("S.echo", [1], { metadata }), RpcError, "metadata");
  assertEquals(await rpc.remote.echo(1), 1);
  await assertRejects(() => rpc.client.call(`S.${"x".repeat(2_000)}`), RpcError, "too long");
  await assertRejects(() => rpc.client.call("S.echo", Array(300)), RpcError, "too many arguments");
  await assertRejects(() => rpc.client.call("Late.echo", [2]), RpcError, "no method");
  rpc.server.register("Late", { echo });
  assertEquals(await rpc.client.call("Late.echo", [2]), 2);
});

ifAllowed.test("any async iterable is a stream, and a stream is never split between two readers", async () => {
  await using rpc = await start({ collect, ticks });
  const { client } = rpc;
  assertEquals(await client.call("S.collect", [{ [Symbol.asyncIterator]: ticks }]), [0, 1, 2]);
  await assertRejects(() => client.call("S.collect", [client.call("S.ticks")]), RpcError, "Await");
  assertEquals(await client.call("S.collect", [await client.call("S.ticks")]), [0, 1, 2]);
});

ifAllowed.test("pipelined calls work beyond the limit of calls, and beside ordinary promises", async () => {
  await using rpc = await start({ add: (a: number, b: number) => Promise.resolve(a + b) }, {
    limits: { callsPerConnection: 2 },
  });
  const add = (...args: unknown[]) => rpc.client.call("S.add", args);
  const sums = await Promise.all([0, 1, 2, 3, 4].map((i) => add(add(i, 1), add(i, 2))));
  assertEquals(sums, [3, 5, 7, 9, 11]);
  assertEquals(await add(add(1, 1), delay(30).then(() => 5)), 7);
});

ifAllowed.test("a queued call carries the time that remains, and an expired one is not sent", async () => {
  await using rpc = await start({
    block: () => delay(50),
    remaining: () => callContext().remainingMs,
  }, { limits: { callsPerConnection: 1 } });
  const remaining = (timeoutMs: number) => rpc.client.call("S.remaining", [], { timeoutMs });
  const [, remainingMs] = await Promise.all([rpc.remote.block(), remaining(600_000)]);
  assert(remainingMs as number < 600_000 - 40);
  assertEquals((await assertRejects(() => remaining(-50), RpcError)).code, "timeout");
});

ifAllowed.test("an object that a cancelled call returns is disposed", async () => {
  let open = 0;
  class Handle extends RpcTarget {
    readonly number = ++open;
    [Symbol.dispose]() {
      open--;
    }
  }
  await using rpc = await start({
    echo,
    now: () => new Handle(),
    later: () => Promise.resolve(new Handle()),
  });
  for (const call of [rpc.remote.now(), rpc.remote.later()]) {
    call.catch(() => {});
    call.cancel();
  }
  await rpc.remote.echo(await rpc.remote.echo(1));
  assertEquals(open, 0);
});

ifAllowed.test("cancelling does not lift the bound on methods that run", async () => {
  let running = 0;
  await using rpc = await start({ echo, hang: () => new Promise(() => running++) }, {
    limits: { callsPerConnection: 4 },
  });
  for (let i = 0; i < 100; i++) {
    const call = rpc.remote.hang();
    call.catch(() => {});
    call.cancel();
  }
  assertEquals((await assertRejects(() => rpc.remote.echo(1), RpcError)).code, "overloaded");
  assertEquals(running, 8);
});

ifAllowed.test("a call that is cancelled inside a client interceptor is not sent", async () => {
  await using rpc = await start({ echo }, {}, {
    interceptors: [(_call, next) => delay(1).then(next)],
  });
  const call = rpc.remote.echo(1);
  call.cancel();
  await assertRejects(() => call, RpcError, "given up");
  assertEquals(rpc.server.stats().calls, 0);
});

Deno.test("a call's timeout covers reconnecting", async () => {
  const server = new RpcServer({ services: { S: { echo } } });
  const [near, far] = streamPair();
  void server.serve(far);
  const streams = [near];
  await using client = await RpcClient.over(() => streams.pop() ?? streamPair()[0]);
  await server.close();
  while (client.stats().connected) await delay(1);
  await assertRejects(
    () => client.call("S.echo", [], { timeoutMs: 10 }),
    RpcError,
    "while connecting",
  );
});

ifAllowed.test("a stream survives winning a race or a hedge, and its endpoint's removal", async () => {
  await using a = await start({ ticks });
  await using b = await start({ ticks });
  const removal = Promise.withResolvers<[]>();
  await using client = await BalancedClient.connect({
    resolve: () => Promise.resolve([{ url: a.server.url }, { url: b.server.url }]),
    async *watch() {
      yield await removal.promise;
    },
  }, { idempotent: ["S.*"], hedging: { delayMs: 1 } });
  const streams = await Promise.all([client.race("S.ticks"), client.call("S.ticks")]);
  removal.resolve([]);
  for (const stream of streams) {
    assertEquals(await collect(stream as AsyncIterable<number>), [0, 1, 2]);
  }
});

ifAllowed.test("misspelt options are errors", async () => {
  await using rpc = await start({ echo });
  const { server, client } = rpc;
  assertThrows(() => new RpcServer({ interceptor: [] } as never), TypeError, '"interceptor"');
  assertThrows(
    () => server.register("T", { echo }, { method: [] } as never),
    TypeError,
    '"method"',
  );
  assertThrows(() => client.service("S", { timeout: 1 } as never), TypeError, '"timeout"');
  await assertRejects(() => RpcServer.start({ ssl: {} } as never), TypeError, '"ssl"');
  await assertRejects(() => RpcClient.connect(server, { tls: true } as never), TypeError, '"tls"');
  await assertRejects(
    () => BalancedClient.connect([], { retry: 0 } as never),
    TypeError,
    '"retry"',
  );
  await assertRejects(
    () => RpcRegistry.start({ port: 0, secret: "x" } as never),
    TypeError,
    '"secret"',
  );
});
