import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import * as fs from "node:fs";
import { INVENTORY_FILE } from "../../_internal/disk/inventory.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { bytes, text } from "./_test_helpers.ts";
import { readAll } from "./kafka/_test_broker.ts";
import { BrokerLogError, LogStore } from "./log/mod.ts";
import { Broker } from "./mod.ts";

const folderOf = (root: string, start: string) =>
  `${root}/${fs.readdirSync(root).find((name) => name.startsWith(start) && !name.includes("."))}`;
const segmentsOf = (folder: string) =>
  fs.readdirSync(folder).filter((name) => name.endsWith(".log")).sort()
    .map((name) => `${folder}/${name}`);
const cut = (path: string, count: number) => fs.truncateSync(path, fs.statSync(path).size - count);
const remove = (path: string) => fs.rmSync(path, { recursive: true });
const open = (root: string, log?: () => void) => LogStore.open(root, { segmentBytes: 200, log });

/** Writes the log `own`, with the offsets 0 to 5 in three segments. */
async function fill(root: string): Promise<string> {
  await using store = open(root);
  for (let i = 0; i < 6; i++) store.log("own").append([{ value: bytes("x".repeat(25)) }]);
  assertEquals(store.log("own").segments.map(({ baseOffset }) => baseOffset), [0, 2, 4]);
  return folderOf(root, "own");
}

async function offsetsIn(root: string): Promise<string> {
  await using store = open(root);
  return [...store.log("own").records(0)].map(({ offset }) => offset).join("");
}

type Damage = (segments: string[], folder: string) => void;
const DAMAGES: [name: string, damage: Damage, left: string, change: RegExp][] = [
  ["a lost first segment", ([first]) => remove(first!), "2345", /0\.log: the file is missing/],
  ["a lost middle segment", (all) => remove(all[1]!), "0145", /2\.log: the file is missing/],
  ["a lost last segment", (all) => remove(all[2]!), "0123", /4\.log: the file is missing/],
  [
    "a short middle segment",
    (all) => cut(all[1]!, 3),
    "01245",
    /90 bytes of .*2\.log were cut off/,
  ],
  ["a short last segment", (all) => cut(all[2]!, 3), "01234", /90 bytes of .*4\.log were cut off/],
  ["a lost meta", (_, folder) => remove(`${folder}/meta`), "012345", /meta is lost/],
  ["a lost folder", (_, folder) => remove(folder), "", /is gone: its log begins anew/],
  ["no segments", (all) => all.forEach(remove), "", /was moved to .*lost\/.*: its log begins/],
];

for (const [name, damage, left, change] of DAMAGES) {
  ifAllowed.test(`\`LogStore.repair()\` keeps what is left after ${name}`, async () => {
    using root = temporaryFolder();
    const folder = await fill(root.path);
    damage(segmentsOf(folder), folder);
    const error = await assertRejects(() => offsetsIn(root.path), BrokerLogError, "broker repair");
    assertEquals(error.code, "damaged");
    assertMatch(LogStore.repair(root.path).join("\n"), change);
    assertEquals(await offsetsIn(root.path), left);
    if (left !== "") assertEquals(LogStore.repair(root.path), []);
    if (!name.includes("short")) return;
    const copies = fs.readdirSync(`${root.path}/lost`);
    assertEquals(copies.length, 1);
  });
}

ifAllowed.test("`LogStore.repair()` refuses a folder that is open, a member's, or without logs", async () => {
  using root = temporaryFolder();
  assertThrows(() => LogStore.repair(root.path), BrokerLogError, "it has no logs");
  await fill(root.path);
  {
    await using _store = open(root.path);
    assertThrows(() => LogStore.repair(root.path), BrokerLogError, "in use");
  }
  fs.writeFileSync(`${root.path}/member.json`, "{}");
  assertThrows(() => LogStore.repair(root.path), BrokerLogError, "member of a cluster");
});

ifAllowed.test("Without an inventory, only the oldest segments may be missing", async () => {
  for (const [lost, left] of [[[0], "2345"], [[1]], [[2]], [[0, 1, 2]]] as [number[], string?][]) {
    using root = temporaryFolder();
    const segments = segmentsOf(await fill(root.path));
    for (const path of [`${root.path}/${INVENTORY_FILE}`, ...lost.map((i) => segments[i]!)]) {
      remove(path);
    }
    if (left) assertEquals(await offsetsIn(root.path), left);
    else {assertThrows(
        () => open(root.path),
        BrokerLogError,
        `${segments[lost.at(-1)!]!.slice(-9)}: the file is missing`,
      );}
  }
});

ifAllowed.test("An inventory may name what a version without one has dropped or deleted", async () => {
  for (const left of ["45", ""]) {
    using root = temporaryFolder();
    await fill(root.path);
    const inventory = fs.readFileSync(`${root.path}/${INVENTORY_FILE}`);
    {
      await using store = open(root.path);
      if (left) await store.log("own").dropBefore(4);
      else store.delete("own");
    }
    fs.writeFileSync(`${root.path}/${INVENTORY_FILE}`, inventory);
    assertEquals(await offsetsIn(root.path), left);
  }
});

ifAllowed.test("`Broker.repair()` declares the topics and queues again whose declarations are lost", async () => {
  using root = temporaryFolder();
  const options = { port: 0, dataDir: root.path };
  {
    await using broker = await Broker.start(options);
    await broker.amqp.declareQueue("q");
    await broker.amqp.publish("q", "message");
    await broker.kafka.createTopic("t", { partitions: 3 });
    await broker.kafka.producer().send(
      "t",
      [0, 2].map((partition) => ({ partition, value: `${partition}` })),
    );
  }
  assertEquals(await Broker.repair(root.path), []);
  for (const log of ["amqp_topology", "kafka_metadata"]) remove(folderOf(root.path, log));
  await assertRejects(() => Broker.start(options), BrokerLogError, "it is missing");
  const changes = await Broker.repair(root.path);
  assertEquals(changes.at(-2), "The topic t was declared again; check its partitions and configs");
  await using broker = await Broker.start(options);
  const [queue, ...others] = await broker.amqp.queues();
  assertEquals(others, []);
  assertEquals(
    changes.at(-1),
    `The messages of a queue whose declaration is lost are in ${queue!.name}`,
  );
  assertEquals((await broker.amqp.peek(queue!.name)).map((one) => one.text()), ["message"]);
  assertEquals((await readAll(broker.kafka, "t")).map(({ value }) => text(value!)), ["0", "2"]);
});

ifAllowed.test("`Broker.repair()` fails for a folder on which no broker could start", async () => {
  using root = temporaryFolder();
  {
    await using store = open(root.path);
    store.log("kafka#coordinator").append([{ key: bytes('[2,"group"]'), value: null }]);
  }
  await assertRejects(() => Broker.repair(root.path), BrokerLogError, "newer version");
});

ifAllowed.test("`Broker.repair()` aborts a transaction that has lost its marker", async () => {
  using root = temporaryFolder();
  const options = { port: 0, dataDir: root.path };
  {
    await using broker = await Broker.start(options);
    const producer = broker.kafka.producer({ transactionalId: "x" });
    await producer.transaction(() => producer.send("t", { value: "undecided" }));
    await broker.kafka.producer({ transactionalId: "x" }).transaction(() => {});
  }
  cut(segmentsOf(folderOf(root.path, "topic_t"))[0]!, 3);
  assertMatch((await Broker.repair(root.path)).at(-1)!, /in t-0 has lost its outcome/);

  await using broker = await Broker.start(options);
  await broker.kafka.producer().send("t", { value: "later" });
  assertEquals((await readAll(broker.kafka, "t")).map(({ value }) => text(value!)), ["later"]);
});
