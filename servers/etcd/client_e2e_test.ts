import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import { EtcdClient, type WatchEvent } from "./client.ts";
import { RaftError } from "../../raft/internal.ts";
import { pause } from "../../raft/testdata/processes.ts";
import { etcdPath, RealEtcd } from "../../raft/testdata/real_etcd.ts";

const note = etcdPath === undefined ? " (ignored: no etcd)" : "";

function test(name: string, fn: (client: EtcdClient, etcd: RealEtcd) => Promise<void>): void {
  ifAllowed.test({
    name: `${name}${note}`,
    ignore: etcdPath === undefined,
    async fn() {
      await using etcd = await RealEtcd.start();
      // The first of the servers hangs up on everybody.
      using broken = Deno.listen({ port: 0, hostname: "127.0.0.1" });
      Array.fromAsync(broken, (connection) => connection.close());
      const endpoints = [`127.0.0.1:${broken.addr.port}`, etcd.endpoint];
      await using client = await EtcdClient.connect(endpoints, { timeoutMs: 60_000 });
      await fn(client, etcd);
    },
  });
}

test("EtcdClient reads, writes, lists, deletes and compares", async (client) => {
  const first = await client.put("fruit/apple", "red");
  const second = await client.put("fruit/pear", "green");
  assertEquals(second, first + 1n);
  const apple = (await client.get("fruit/apple"))!;
  assertEquals([apple.name, apple.text(), apple.version], ["fruit/apple", "red", 1n]);
  assertEquals(await client.get("fruit/plum"), undefined);
  await client.put("fruit/apple", "rotten");
  assertEquals((await client.get("fruit/apple", { revision: first }))!.text(), "red");
  const names = async (range: Parameters<typeof client.list>[0], limit = 0) =>
    (await client.list(range, { limit, keysOnly: true })).map(({ name }) => name);
  await client.put("vegetable", "");
  assertEquals(await names({ prefix: "fruit/" }), ["fruit/apple", "fruit/pear"]);
  assertEquals(await names({ from: "fruit/b" }), ["fruit/pear", "vegetable"]);
  assertEquals(await names({ from: "", to: "g" }, 1), ["fruit/apple"]);
  const sorted = await client.list({ prefix: "" }, { sort: { by: "mod", descending: true } });
  assertEquals(sorted.map(({ name }) => name), ["vegetable", "fruit/apple", "fruit/pear"]);

  const swap = (expected: string) =>
    client.transaction({
      if: [{ key: "fruit/pear", target: "value", is: "=", to: expected }],
      then: [{ type: "put", key: "fruit/pear", value: "yellow" }],
      else: [{ type: "get", key: "fruit/pear" }],
    });
  assertEquals((await swap("green")).succeeded, true);
  const failed = await swap("green");
  assertEquals([failed.succeeded, failed.results[0]![0]!.text()], [false, "yellow"]);
  assertEquals(await client.delete({ prefix: "fruit/" }), 2);
  await assertRejects(() => client.get(""), RaftError, "can't be empty");
  await assertRejects(
    () => client.put("x", 1 as unknown as string),
    RaftError,
    "texts or a Uint8Array",
  );
  await assertRejects(() => client.get("x", { revision: 1000n }), GrpcError, "future revision");
});

test("EtcdClient.watch() misses nothing when the server restarts", async (client, etcd) => {
  const seen: string[] = [];
  const start = await client.put("other", "");
  const watching = (async () => {
    const options = { revision: start, previous: true };
    for await (const { type, kv, previous } of client.watch({ prefix: "w/" }, options)) {
      seen.push(`${type} ${kv.name} ${kv.text()} ${previous?.text() ?? "-"}`);
      if (seen.length === 4) return;
    }
  })();
  const revision = await client.put("w/a", "1");
  await eventually(() => seen.length === 1);
  await etcd.stop();
  const writing = client.put("w/a", "2");
  await etcd.restart();
  await writing;
  await client.delete("w/a");
  await client.put("w/b", "3");
  await watching;
  const expected = ["put w/a 1 -", "put w/a 2 1", "delete w/a  2", "put w/b 3 -"];
  assertEquals(seen, expected);
  await client.call("KV", "compact", { revision: revision + 2n });
  const late = async (): Promise<WatchEvent | undefined> => {
    for await (const event of client.watch("w/a", { revision: 1n })) return event;
  };
  assertEquals((await assertRejects(late, RaftError)).code, "compacted");
});

test("EtcdClient.lock() gives fencing tokens that rise, and refuses who lost it", async (client) => {
  const order: string[] = [];
  const first = await client.lock("door", { ttlMs: 600_000 });
  const second = client.lock("door", { ttlMs: 600_000 }).then((lock) => {
    order.push("second");
    return lock;
  });
  await first.put("state", "first");
  const error = await assertRejects(() => client.lock("door", { timeoutMs: 200 }), RaftError);
  assert(["timeout", "outcome_unknown"].includes(error.code), error.code);
  order.push("first");
  await first.close();
  const next = await second;
  assert(next.revision > first.revision);
  await next.put("state", "second");
  const refused = await assertRejects(() => first.put("state", "late"), RaftError);
  assertEquals(refused.code, "not_held");
  assertEquals((await client.get("state"))!.text(), "second");
  assertEquals(order, ["first", "second"]);
  await next.close();
});

test("EtcdClient.campaign() and leases", async (client) => {
  {
    await using leadership = await client.campaign("boss", "me", { ttlMs: 600_000 });
    assertEquals((await client.leader("boss"))!.text(), "me");
    await leadership.proclaim("still me");
    assertEquals((await client.leader("boss"))!.text(), "still me");
  }
  assertEquals(await client.leader("boss"), undefined);
  // It outlives its TTL. A pause of the machine can cost a lease, and then the next has to.
  const lease = await eventually(async () => {
    const lease = await client.lease({ ttlMs: 1000 });
    await client.put("alive", "yes", { lease: lease.id });
    await pause(3000);
    return (await client.get("alive"))?.lease === lease.id ? lease : undefined;
  });
  await client.call("Lease", "leaseRevoke", { ID: lease.id }).catch(() => {});
  await eventually(() => lease.lost.aborted);
  assertEquals(await client.get("alive"), undefined);
  await lease.close();
});
