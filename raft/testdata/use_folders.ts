/**
 * Adds a round of data to the folders of a broker, an etcd member and a sharded store, with the copy of
 * the package at a path, and prints what they held before. Arguments: PACKAGE FOLDER ROUND.
 */
import { toFileUrl } from "@std/path";
import { fileIn } from "../../_internal/testing/moved_paths.ts";

const [root, folder, round] = Deno.args as [string, string, string];
const load = (path: string) => import(toFileUrl(fileIn(root, path)).href);
const { Broker } = await load("servers/broker/mod.ts");
const { ManualClock } = await load("_internal/manual_clock.ts");
const { EtcdMember } = await load("servers/etcd/mod.ts");
const { ShardedClient, ShardedNode } = await load("servers/denokv/mod.ts");
const key = new TextEncoder().encode(round);

const clock = new ManualClock();
await using broker = await Broker.start({ port: 0, path: `${folder}/broker`, clock });
const { amqp, kafka } = broker;
await amqp.declareExchange("later", "x-delayed-message", {
  arguments: { "x-delayed-type": "fanout" },
});
await amqp.declareQueue("q");
await amqp.bind({ source: "later", queue: "q" });
if (round === "0") {
  await amqp.publish({ exchange: "later" }, "due", { headers: { "x-delay": 3_000 } });
}
if (round === "1") await clock.advance(3_000);
while (round === "1" && (await amqp.peek("q")).length === 0) {
  await new Promise((go) => setTimeout(go, 5));
}
await kafka.createTopic("t", { configs: { "segment.bytes": 100, "retention.ms": -1 } });
const [{ offset }] = await kafka.producer().send("t", { value: round.repeat(100) });
await kafka.deleteRecords({ topic: "t", partition: 0, offset });

await using member = await EtcdMember.start({ dataDir: `${folder}/etcd`, snapshotEntries: 2 });
const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const { count } = await member.call("KV", "range", all);
await member.call("KV", "put", { key });

await using node = await ShardedNode.start({ token: "t", port: 0, path: `${folder}/sharded` });
await using client = await ShardedClient.connect(node.url, { token: "t" });
const entries = await Array.fromAsync(client.iterator());
await client.put(key, key);

console.log(`${(await amqp.peek("q")).length} ${offset} ${count} ${entries.length}`);
