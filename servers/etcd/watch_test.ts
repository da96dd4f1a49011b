import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { grpcClient } from "../../rpc/grpc/mod.ts";
import { etcdApi } from "./_etcd_api.ts";
import { EtcdClient } from "./client.ts";
import { RaftError } from "../../raft/internal.ts";
import { bytes, TestCluster, withServer } from "../../raft/testdata/cluster.ts";
import type { AnyMessage } from "./_messages.ts";
import type { EtcdServer } from "./server.ts";

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };

/** The responses to a watch, up to that to a progress request sent right after it. */
async function untilProgress({ port }: EtcdServer, createRequest: object): Promise<AnyMessage[]> {
  await using service: AnyMessage = grpcClient((await etcdApi()).Watch, `127.0.0.1:${port}`);
  const responses = [];
  for await (const response of service.watch([{ createRequest }, { progressRequest: {} }])) {
    if (response.watchId === -1n) break;
    responses.push(response);
  }
  return responses;
}

ifAllowed.test("a long history arrives in batches, after the creation and before progress", () =>
  withServer({}, async (_, server) => {
    const revisions = Array.from({ length: 1100 }, (_, i) => BigInt(i + 2));
    await Promise.all(revisions.map(() => server.member.call("KV", "put", { key: bytes("a") })));
    const responses = await untilProgress(server, { ...ALL, startRevision: 1n });
    assertEquals(responses.map(({ events }) => events.length), [0, 1000, 100]);
    assertEquals(
      responses.flatMap(({ events }) => events).map(({ kv }) => kv.modRevision),
      revisions,
    );
    await eventually(() => server.stats().watchers === 0);
  }));

ifAllowed.test("a large revision is fragmented on request, and filters apply", () =>
  withServer({}, async (client, server) => {
    for (const key of "abcdef") await client.put(key, new Uint8Array(900_000));
    assertEquals((await client.list({ prefix: "" })).length, 6);
    await client.delete({ prefix: "" });
    const request = { ...ALL, startRevision: 1n, filters: ["NOPUT"], prevKv: true, fragment: true };
    const responses = (await untilProgress(server, request)).slice(1);
    assertEquals(responses.map(({ fragment }) => fragment), [true, true, true, true, true, false]);
  }));

ifAllowed.test("a watch waits for a future revision, and is refused a compacted one", () =>
  withServer({}, async (client, server) => {
    const watch = client.watch("a", { revision: 5n });
    const first = watch.next();
    await eventually(() => server.stats().watchers === 1);
    for (const key of "aabbb") await client.put(key, "early");
    await client.call("KV", "compact", { revision: 6n });
    await client.put("a", "late");
    assertEquals((await first).value.kv.text(), "late");
    await watch.return(undefined);
    await assertRejects(() => client.watch("a", { revision: 5n }).next(), RaftError, "revision 6");
  }));

ifAllowed.test("watches, registrations and locks outlive the server that they began on", async () => {
  await using cluster = await TestCluster.start();
  await using client = await EtcdClient.connect(cluster.endpoints, { timeoutMs: 60_000 });
  const resolver = client.resolver("search");
  const { signal } = new AbortController();
  const updates = resolver.watch(signal)[Symbol.asyncIterator]();
  assertEquals((await updates.next()).value, []);
  const endpoint = { url: "tcp://a.example:1", zone: "east" };
  const registration = await client.register("search", endpoint, { ttlMs: 60_000 });
  assertEquals((await updates.next()).value, [endpoint]);
  const held = await client.lock("door", { ttlMs: 60_000 });
  const waiting = client.lock("door", { ttlMs: 60_000 });
  await cluster.servers[cluster.endpoints.indexOf(client.endpoint)]!.close();
  assertEquals(await resolver.resolve(signal), [endpoint]);
  await registration.close();
  assertEquals((await updates.next()).value, []);
  await updates.return!();
  await held.close();
  await using next = await waiting;
  assert(next.revision > held.revision);
});

ifAllowed.test("a registration returns after its lease was lost", () =>
  withServer({}, async (client) => {
    await using _ = await client.register("search", "tcp://a.example:1", { ttlMs: 3000 });
    const find = () => eventually(() => client.get("search/tcp://a.example:1"));
    const { lease } = await find();
    await client.call("Lease", "leaseRevoke", { ID: lease });
    assert((await find()).lease !== lease);
  }));
