import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { consistentHash } from "../mod.ts";
import type { Endpoint } from "../internal.ts";
import { Items } from "./_test_service.ts";
import { BalancedChannel, grpcClient, GrpcError, GrpcServer, status } from "./mod.ts";

async function startPlace(text: string, port = 0): Promise<GrpcServer> {
  return await new GrpcServer().add(Items, { get: () => ({ text }) }).start({ port });
}

const url = (server: GrpcServer) => `127.0.0.1:${server.port}`;

async function untilAll(channel: BalancedChannel, state: string): Promise<void> {
  while (Object.values(channel.stats()).some((each) => each !== state)) {
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

ifAllowed.test("BalancedChannel spreads calls, and goes on without a server that is gone", async () => {
  const a = await startPlace("a");
  await using b = await startPlace("b");
  await using channel = new BalancedChannel([url(a), url(b)]);
  const client = grpcClient(Items, channel);
  const ask = async () => (await client.get({ text: "" })).text;
  await ask();
  await untilAll(channel, "READY");
  const places = [await ask(), await ask(), await ask(), await ask()];
  assertEquals(places.sort(), ["a", "a", "b", "b"]);
  await a.close();
  assertEquals([await ask(), await ask(), await ask()], ["b", "b", "b"]);
});

ifAllowed.test("BalancedChannel follows its resolver", async () => {
  await using a = await startPlace("a");
  await using b = await startPlace("b");
  const change = Promise.withResolvers<void>();
  let resolutions = 0;
  await using channel = new BalancedChannel({
    resolve: () => Promise.resolve<Endpoint[]>([{ url: url(resolutions++ === 0 ? a : b) }]),
    async *watch(signal) {
      await change.promise;
      yield [{ url: url(b) }];
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    },
  });
  const client = grpcClient(Items, channel);
  assertEquals(await client.get({ text: "" }), { text: "a" });
  change.resolve();
  while (channel.getTarget() !== url(b)) await new Promise((resolve) => setTimeout(resolve, 2));
  assertEquals(await client.get({ text: "" }), { text: "b" });
  // The end of a connection that the channel has retired is not a reason to resolve again.
  while (a.stats().connections > 0) await new Promise((resolve) => setTimeout(resolve, 2));
  await client.get({ text: "" });
  assertEquals(resolutions, 1);
});

Deno.test("BalancedChannel says so when the service runs nowhere", async () => {
  await using channel = new BalancedChannel([]);
  const error = await assertRejects(() => grpcClient(Items, channel).get({ text: "" }), GrpcError);
  assertEquals(error.code, status.UNAVAILABLE);
});

ifAllowed.test("BalancedChannel takes turns with credentials too, and keeps a key on its server", async () => {
  await using a = await startPlace("a");
  await using b = await startPlace("b");
  await using turns = new BalancedChannel([url(a), url(b)]);
  await using hashed = new BalancedChannel([url(a), url(b)], { policy: consistentHash() });
  const keys = Array.from({ length: 40 }, (_, index) => `user ${index}`);
  const places = (channel: BalancedChannel) => {
    const client = grpcClient(Items, channel, { call: { credentials: () => ({ token: "t" }) } });
    return Promise.all(keys.map(async (key) => (await client.get({ text: "" }, { key })).text));
  };
  await turns.connect();
  await untilAll(turns, "READY");
  assertEquals((await places(turns)).filter((place) => place === "a").length, 20);
  const first = await places(hashed);
  assertEquals(new Set(first), new Set(["a", "b"]));
  assertEquals(await places(hashed), first);
});

ifAllowed.test("BalancedChannel asks its resolver again when a connection drops", async () => {
  await using a = await startPlace("a");
  await using b = await startPlace("b");
  let current = a;
  await using channel = new BalancedChannel({
    resolve: () => Promise.resolve([{ url: url(current) }]),
  }, { refreshMs: Infinity });
  const client = grpcClient(Items, channel, { call: { waitForReady: true } });
  assertEquals(await client.get({ text: "" }), { text: "a" });
  current = b;
  await a.close();
  assertEquals(await client.get({ text: "" }), { text: "b" });
});

ifAllowed.test("BalancedChannel leaves out a server that fails, by circuit breaker or as an outlier", async () => {
  await using good = await startPlace("good");
  await using bad = await new GrpcServer().add(Items, {
    get: () => Promise.reject(new GrpcError(status.UNAVAILABLE, "sick")),
  }).start({ port: 0 });
  let calls = 0;
  const now = () => calls;
  for (
    const options of [{ circuitBreaker: { failures: 3, now } }, {
      outlierEjection: { intervalMs: 6, minCalls: 3, now },
    }]
  ) {
    calls = 0;
    await using channel = new BalancedChannel([url(good), url(bad)], options);
    await channel.connect();
    await untilAll(channel, "READY");
    let failures = 0;
    while (calls++ < 20) await grpcClient(Items, channel).get({ text: "" }).catch(() => failures++);
    assertEquals(failures, 3);
  }
});
