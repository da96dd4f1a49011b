// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
// After a repair that reports success, a store starts, can be read whole, and takes writes.
import { assertEquals, assertGreater } from "@std/assert";
import * as fs from "node:fs";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { readAll } from "../../servers/broker/kafka/_test_broker.ts";
import { Broker } from "../../servers/broker/mod.ts";
import { EtcdMember, repairEtcd } from "../../servers/etcd/mod.ts";
import { repairLog } from "../mod.ts";
import { repairStore, ShardedClient, ShardedNode } from "../../servers/denokv/mod.ts";
import { encode, Group } from "../testdata/group.ts";

/** `use` starts the store, writes each value under its index, and reads everything. */
const STORES = {
  "Broker.repair()": {
    repair: Broker.repair,
    async use(path, values) {
      await using broker = await Broker.start({ port: 0, dataDir: path });
      const { amqp, kafka } = broker;
      await kafka.createTopic("t", { configs: { "segment.bytes": 100_000 } });
      await amqp.declareQueue("q");
      await amqp.bind({ source: "amq.fanout", queue: "q" });
      const producer = kafka.producer({ transactionalId: "x" });
      for (const [offset, value] of values.entries()) {
        await amqp.publish({ exchange: "amq.fanout" }, value);
        await producer.transaction(() => producer.send("t", { value }));
        await kafka.commit("g", [{ topic: "t", partition: 0, offset }]);
      }

      // A new producer waits for the last marker.
      await kafka.producer({ transactionalId: "x" }).transaction(() => {});
      assertEquals((await readAll(kafka, "t")).at(-1)?.value.length, values.at(-1).length);
      for (const { name } of await amqp.queues()) await amqp.peek(name, 100);
    },
  },
  "repairLog()": {
    repair: repairLog,
    async use(dataDir, values) {
      await using group = await Group.start(1, { dataDir, snapshotEntries: 7 });
      for (const value of values) await group.nodes.get(1n).propose(value.subarray(0, 100));
    },
  },
  "repairEtcd()": {
    repair: repairEtcd,
    async use(dataDir, values) {
      const limits = { quotaBytes: 2 ** 21 };
      await using member = await EtcdMember.start({ dataDir, snapshotEntries: 7, limits });
      for (const [index, value] of values.entries()) {
        const { ID: lease } = await member.call("Lease", "leaseGrant", { TTL: 9_000n });
        await member.call("KV", "put", { key: encode(`${index}`), value, lease });
      }
      await member.call("KV", "range", { key: encode("0"), rangeEnd: encode("z") });
    },
  },
  "repairStore()": {
    repair: repairStore,
    async use(dataDir, values) {
      const sizes = { regionBytes: 300_000, logBytes: 100_000, memoryBytes: 2 ** 20 };
      const settings = { ...sizes, tickMs: 10, reserveBytes: 0 };
      await using node = await ShardedNode.start({ port: 0, password: "t", dataDir, settings });
      await using db = await ShardedClient.connect(node.url, { token: "t" });
      for (const [index, value] of values.entries()) await db.put(encode(`${index}`), value);
      await Array.fromAsync(db.iterator());
    },
  },
};

const DAMAGES = {
  remove: (path) => fs.rmSync(path),
  cut: (path, random) => fs.truncateSync(path, random.below(fs.statSync(path).size)),
  flip(path, random) {
    const bytes = fs.readFileSync(path);
    bytes[random.below(bytes.length)] ^= 1 << random.below(8);
    fs.writeFileSync(path, bytes);
  },
};

/** Damages up to four files, and describes that. */
function damage(folder, random) {
  const names = fs.readdirSync(folder, { recursive: true }).sort()
    .filter((name) => fs.statSync(`${folder}/${name}`).isFile());
  return random.shuffled(names).slice(0, 1 + random.below(4)).map((name) => {
    const kind = random.pick(Object.keys(DAMAGES));
    DAMAGES[kind](`${folder}/${name}`, random);
    return `${kind} ${name}`;
  });
}

for (const [name, { repair, use }] of Object.entries(STORES)) {
  ifAllowed.test(`after \`${name}\`, a store with several damaged files works (seeded)`, async () => {
    using sound = temporaryFolder();
    const values = Array.from({ length: 24 }, () => crypto.getRandomValues(new Uint8Array(30_000)));
    await use(sound.path, values);

    for (const seed of drawSeeds(6)) {
      using copy = temporaryFolder();
      fs.cpSync(sound.path, copy.path, { recursive: true });
      const damages = damage(copy.path, new Random(seed));
      assertGreater(damages.length, 0);
      try {
        await repair(copy.path);
        for (const text of ["first", "second"]) await use(copy.path, [encode(text)]);
      } catch (cause) {
        throw new Error(`Seed ${seed}, after ${damages.join(", ")}: ${cause}`, { cause });
      }
    }
  });
}
