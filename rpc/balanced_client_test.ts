import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import {
  BalancedClient,
  type BalancedClientOptions,
  callContext,
  consistentHash,
  type Endpoint,
  random,
  roundRobin,
  RpcError,
  RpcServer,
} from "./mod.ts";

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** A server that tells its name, and does as it is told. */
class Place {
  calls = 0;
  canceled = 0;
  delayMs = 0;
  fail = false;
  constructor(readonly label: string) {}
  async name() {
    this.calls++;
    const { signal } = callContext();
    signal.addEventListener("abort", () => this.canceled++);
    for (let waited = 0; waited < this.delayMs && !signal.aborted; waited += 5) await sleep(5);
    if (this.fail) throw Object.assign(new Error(`${this.label} is broken`), { expose: true });
    return this.label;
  }
}

async function start(count: number, options: BalancedClientOptions = {}) {
  const places = Array.from({ length: count }, (_, i) => new Place("abcdef"[i]!));
  const servers = await Promise.all(
    places.map((place) => RpcServer.start({ services: { Place: place } })),
  );
  const client = await BalancedClient.connect(servers.map((server) => server.url), options);
  return {
    places,
    servers,
    client,
    async [Symbol.asyncDispose]() {
      await client.close();
      await Promise.all(servers.map((server) => server.close()));
      // A place that was told to stop still has a short timer, which ends before this one.
      await sleep(10);
    },
  };
}

async function names(client: BalancedClient, count: number): Promise<string> {
  const found: unknown[] = [];
  for (let i = 0; i < count; i++) found.push(await client.call("Place.name"));
  return found.sort().join("");
}

ifAllowed.test("calls go round robin or by chance over two servers", async () => {
  {
    await using rpc = await start(2, { policy: roundRobin() });
    assertEquals(await names(rpc.client, 6), "aaabbb");
  }
  let turn = 0;
  await using rpc = await start(2, { policy: random(() => [0.1, 0.9, 0.2][turn++ % 3]!) });
  assertEquals(await names(rpc.client, 6), "aaaabb");
});

ifAllowed.test("a key stays with its endpoint", async () => {
  await using rpc = await start(3, { policy: consistentHash() });
  const place = rpc.client.service<Place>("Place", { key: "user-1" });
  const first = await place.name();
  for (let i = 0; i < 5; i++) assertEquals(await place.name(), first);
});

ifAllowed.test("broadcast() calls all, and the first error cancels the others", async () => {
  await using rpc = await start(3);
  assertEquals(await rpc.client.broadcast("Place.name"), ["a", "b", "c"]);
  rpc.places[1]!.fail = true;
  rpc.places[0]!.delayMs = rpc.places[2]!.delayMs = 10_000;
  await assertRejects(() => rpc.client.broadcast("Place.name"), Error, "b is broken");
  while (rpc.places[0]!.canceled + rpc.places[2]!.canceled < 2) await sleep(5);
});

ifAllowed.test("race() gives the first success and cancels the others", async () => {
  await using rpc = await start(3);
  // A call that is cancelled while it connects never reaches its server.
  await rpc.client.broadcast("Place.name");
  rpc.places[0]!.delayMs = 10_000;
  rpc.places[1]!.fail = true;
  assertEquals(await rpc.client.race("Place.name"), "c");
  while (rpc.places[0]!.canceled === 0) await sleep(5);
  for (const place of rpc.places) Object.assign(place, { fail: true, delayMs: 0 });
  const error = await assertRejects(() => rpc.client.race("Place.name"), AggregateError);
  assertEquals(error.errors.length, 3);
});

ifAllowed.test("a call that never started goes to another server, one that may have run only if that is safe", async () => {
  await using rpc = await start(2, { policy: roundRobin(), backoff: { baseMs: 1 } });
  await names(rpc.client, 2);
  await rpc.servers[0]!.close();
  assertEquals(await names(rpc.client, 4), "bbbb");

  // The connection breaks while the method runs.
  for (const idempotent of [[], ["Place.*"]]) {
    await using other = await start(2, {
      policy: roundRobin(() => 0),
      idempotent,
      backoff: { baseMs: 1 },
    });
    other.places[0]!.delayMs = 10_000;
    const call = other.client.call("Place.name");
    while (other.places[0]!.calls === 0) await sleep(1);
    const closing = breakConnections(other.servers[0]!);
    if (idempotent.length > 0) assertEquals(await call, "b");
    else assertEquals((await assertRejects(() => call, RpcError)).code, "unavailable");
    await closing;
  }
});

/** Ends a server without waiting for its calls. */
function breakConnections(server: RpcServer): Promise<void> {
  return server.close({ timeoutMs: 1 });
}

ifAllowed.test("what a method throws is not tried again", async () => {
  await using rpc = await start(2, { idempotent: ["Place.name"] });
  for (const place of rpc.places) place.fail = true;
  await assertRejects(() => rpc.client.call("Place.name"), Error, "is broken");
  assertEquals(rpc.places[0]!.calls + rpc.places[1]!.calls, 1);
});

ifAllowed.test("a late call is hedged, and the loser cancelled", async () => {
  await using rpc = await start(2, {
    policy: roundRobin(() => 0),
    idempotent: ["Place.name"],
    hedging: { delayMs: 10, budget: { minPerSecond: 100 } },
  });
  await rpc.client.broadcast("Place.name");
  rpc.places[0]!.delayMs = 10_000;
  assertEquals(await rpc.client.call("Place.name"), "b");
  while (rpc.places[0]!.canceled === 0) await sleep(5);
  assertEquals(rpc.places.map((place) => place.calls), [2, 2]);
});

ifAllowed.test("an endpoint that can't be reached rests, and comes back", async () => {
  let nowMs = 0;
  await using rpc = await start(1, {
    retries: 0,
    circuitBreaker: { failures: 2, openMs: 100, now: () => nowMs },
  });
  const { port } = rpc.servers[0]!;
  await rpc.servers[0]!.close();
  for (let i = 0; i < 2; i++) await assertRejects(() => rpc.client.call("Place.name"), RpcError);
  await assertRejects(() => rpc.client.call("Place.name"), RpcError, "all endpoints rest");
  assertEquals(rpc.client.endpoints, []);
  await using _again = await RpcServer.start({ port, services: { Place: new Place("z") } });
  nowMs = 100;
  assertEquals(await rpc.client.call("Place.name"), "z");
});

ifAllowed.test("a timeout covers all tries, and a signal ends them", async () => {
  await using rpc = await start(2, { idempotent: ["Place.*"] });
  for (const place of rpc.places) place.delayMs = 10_000;
  const late = await assertRejects(
    () => rpc.client.call("Place.name", [], { timeoutMs: 30 }),
    RpcError,
  );
  assertEquals(late.code, "timeout");
  const signal = AbortSignal.timeout(20);
  await assertRejects(() => rpc.client.call("Place.name", [], { signal }), DOMException);
  const call = rpc.client.call("Place.name");
  call.cancel();
  assertEquals((await assertRejects(() => call, RpcError)).code, "canceled");
});

ifAllowed.test("a resolver's changes are followed, and it is asked again when a connection drops", async () => {
  const places = ["a", "b"].map((label) => new Place(label));
  await using a = await RpcServer.start({ services: { Place: places[0]! } });
  await using b = await RpcServer.start({ services: { Place: places[1]! } });
  let current: Endpoint[] = [{ url: a.url }];
  let asked = 0;
  const resolver = { resolve: () => (asked++, Promise.resolve(current)) };
  await using client = await BalancedClient.connect(resolver, {
    backoff: { baseMs: 20 },
    retries: 50,
    retryBudget: { minPerSecond: 1_000 },
  });
  assertEquals(await client.call("Place.name"), "a");
  current = [{ url: b.url }];
  await a.close();
  assertEquals(await client.call("Place.name"), "b");
  assert(asked > 1);
  assertEquals(client.endpoints, [{ url: b.url }]);
  await using none = await BalancedClient.connect([], { retries: 0 });
  await assertRejects(() => none.call("Place.name"), RpcError, "there are no endpoints");
});
