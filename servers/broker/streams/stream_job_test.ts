import { assertEquals, assertRejects } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { codecs, Database, MemoryFileSystem } from "../../../kv/mod.ts";
import type { KafkaClient } from "../client/mod.ts";
import { bytes, readAll, testBroker, text } from "../kafka/_test_broker.ts";
import { StreamJob, Topology } from "./mod.ts";

const newState = () => Database.open("/state", { fileSystem: new MemoryFileSystem() });

const send = (client: KafkaClient, topic: string, records: [string, unknown, number?][]) =>
  client.producer({ value: codecs.json })
    .send(topic, records.map(([key, value, timestamp]) => ({ key, value, timestamp })));

const contents = async (client: KafkaClient, topic: string) =>
  (await readAll(client, topic)).map(({ key, value }) => [text(key), JSON.parse(text(value)!)]);

/** Runs a job with an empty database until it has processed some records. */
async function run(client: KafkaClient, topology: Topology, count: number) {
  await using state = await newState();
  await using job = await StreamJob.start(client, topology, { id: "job", state });
  let isOver = false;
  const polling = until(() => isOver || job.stats().processed >= count);
  // If the job fails first, the last poll's timer must still end within the test.
  await Promise.race([polling, job.finished]).finally(() => (isOver = true, polling));
  return job.stats();
}

Deno.test("windows close by event time, take records within the grace, and set later ones aside", async () => {
  await using broker = testBroker();
  const { client } = broker;
  const topology = new Topology();
  const numbers = topology.stream<number>("in").filter((n) => n > 0).map((n) => n * 10);
  const append = (list: number[], n: number) => [...list, n];
  numbers.window({ sizeMs: 10, graceMs: 5, lateTopic: "late" }, [], append).to("tumbling");
  numbers.window({ sizeMs: 20, slideMs: 10 }, [], append).to("sliding");
  await send(client, "in", [["a", 1, 101], ["a", 2, 112], ["b", -1, 112], ["a", 3, 109]]);
  await run(client, topology, 4);
  await send(client, "in", [["b", 4, 115], ["a", 5, 108], ["a", 6, 200]]);
  assertEquals(await run(client, topology, 3), { processed: 3, late: 1 });
  assertEquals(await contents(client, "tumbling"), [
    ["a", { start: 100, end: 110, value: [10, 30] }],
    ["a", { start: 110, end: 120, value: [20] }],
    ["b", { start: 110, end: 120, value: [40] }],
  ]);
  assertEquals(await contents(client, "late"), [["a", 50]]);
  assertEquals(await contents(client, "sliding"), [
    ["a", { start: 90, end: 110, value: [10] }],
    ["a", { start: 100, end: 120, value: [10, 20, 30, 50] }],
    ["b", { start: 100, end: 120, value: [40] }],
    ["a", { start: 110, end: 130, value: [20] }],
    ["b", { start: 110, end: 130, value: [40] }],
  ]);
});

Deno.test("a join gives the pairs of a nested loop, whichever topic is read first", async () => {
  await using broker = testBroker();
  const { client } = broker;
  const side = (step: number) =>
    Array.from({ length: 40 }, (_, i): [string, number, number] => [`k${i % 3}`, i, i * step]);
  const [left, right] = [side(7), side(5)];
  const topology = new Topology();
  topology.stream("left").join(topology.stream("right"), { withinMs: 12 }).to("out");
  await client.createTopic("right");
  await send(client, "left", left.slice(0, 25));
  await run(client, topology, 25);
  await send(client, "right", right);
  await send(client, "left", left.slice(25));
  await run(client, topology, 55);
  const expected = left.flatMap(([key, a, time]) =>
    right.filter((b) => b[0] === key && Math.abs(b[2] - time) <= 12).map((b) => [key, [a, b[1]]])
  );
  assertEquals((await contents(client, "out")).sort(), expected.sort());
});

Deno.test("a table join sees each row as of the record's time", async () => {
  await using broker = testBroker();
  const { client } = broker;
  await send(client, "users", [["u", "Ada", 2], ["u", null, 4]]);
  await send(client, "clicks", [["u", 1, 1], ["u", 2, 3], ["u", 3, 5]]);
  const topology = new Topology();
  topology.stream("clicks").joinTable("users").to("out");
  await run(client, topology, 5);
  const pairs = (await contents(client, "out")).map(([, pair]) => pair);
  assertEquals(pairs, [[1, null], [2, "Ada"], [3, null]]);
});

Deno.test("counts are exact after a step has thrown, a rebalance, and a second process", async () => {
  await using broker = testBroker();
  const { client } = broker;
  await client.createTopic("lines", { partitions: 3 });
  let isBroken = true;
  const topology = new Topology();
  topology.stream<string>("lines").flatMap((line) => line.split(" "))
    .groupBy((word) => word, "words")
    .aggregate(0, (count) => {
      if (isBroken && count === 1) throw new Error("broken");
      return count + 1;
    }).to("counts");
  const write = () => send(client, "lines", [["1", "a b"], ["2", "b c"], ["3", "c b"]]);
  await write();
  await assertRejects(() => run(client, topology, Infinity), Error, "broken");
  isBroken = false;
  await using one = await newState();
  await using two = await newState();
  await using _first = await StreamJob.start(client, topology, { id: "job", state: one });
  await until(async () => (await contents(client, "counts").catch(() => [])).length === 6);
  await using _second = await StreamJob.start(client, topology, { id: "job", state: two });
  await broker.service.rebalance("job");
  await write();
  await until(async () => (await contents(client, "counts")).length >= 12);
  const counts = (await contents(client, "counts")).map(([word, count]) => word + count);
  assertEquals(counts.sort().join(" "), "a1 a2 b1 b2 b3 b4 b5 b6 c1 c2 c3 c4");
});

Deno.test("state that JSON would change stops the job, which names the record", async () => {
  for (const state of [NaN, { least: Infinity }, [new Date(0)], new Set([1])]) {
    await using broker = testBroker();
    const topology = new Topology();
    topology.stream("in").aggregate<unknown>(0, (_, value) => value ? state : 0).to("out");
    await send(broker.client, "in", [["a", 0], ["a", 1]]);
    const message = "offset 1 in partition 0 of in: Cannot keep";
    await assertRejects(() => run(broker.client, topology, 2), Error, message);
  }
});

Deno.test("a result that JSON would empty stops the job", async () => {
  await using broker = testBroker();
  const topology = new Topology();
  topology.stream("in").map(() => ({ tags: new Set([1]) })).to("out");
  await send(broker.client, "in", [["a", 0]]);

  await assertRejects(() => run(broker.client, topology, 1), Error, '"tags" is');
});

Deno.test("a database that has missed deletions for a day is rebuilt", async () => {
  await using broker = testBroker();
  const { client } = broker;
  const topology = new Topology();
  topology.stream("in").joinTable("table").to("out");
  await client.createTopic("in");
  await send(client, "table", [["a", "old"]]);
  await using state = await newState();
  const runOnState = async () => {
    await using job = await StreamJob.start(client, topology, { id: "job", state });
    await until(() => job.stats().processed > 0);
  };
  await runOnState();
  // Stands for a row whose record and tombstone compaction has taken from the changelog.
  await state.put(bytes('streams1\0job\x000\0s0\0"b"'), bytes('"deleted"'));
  await state.put(bytes("streams1\0job\x000\0t"), bytes(`${Date.now() - 86_400_000}`));
  await send(client, "in", [["a", 1], ["b", 2]]);
  await runOnState();
  assertEquals(await contents(client, "out"), [["a", [1, "old"]], ["b", [2, null]]]);
});
