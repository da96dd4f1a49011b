import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { storeContract, type StoreSubject } from "../../_internal/testing/store_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database } from "../../kv/mod.ts";
import { KafkaClient } from "./client/mod.ts";
import { LogStore } from "./log/mod.ts";
import { StreamJob, Topology } from "./streams/mod.ts";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { bytes, text } from "./_test_helpers.ts";
import { AmqpClient } from "./amqp/client.ts";
import { Broker } from "./mod.ts";

/** A key is a queue, and its value the message that it has. */
async function connect(url: string, ca?: string) {
  const client = await AmqpClient.connect(url, ca === undefined ? undefined : [ca]);
  await client.call(1, "confirm.select");
  return {
    async put(queue: string, value: string) {
      await client.call(1, "queue.declare", { queue, durable: true });
      await client.call(1, "queue.purge", { queue });
      client.publish(1, { routingKey: queue }, bytes(value));
      const { name } = await client.next();
      if (name !== "basic.ack") throw new Error(name);
    },
    async get(queue: string) {
      await client.call(1, "queue.declare", { queue, durable: true });
      const got = await client.call(1, "basic.get", { queue });
      await client.call(1, "basic.recover", { requeue: true });
      return got.name === "basic.get-ok" ? text(got.body) : undefined;
    },
    [Symbol.asyncDispose]: () => Promise.resolve(client[Symbol.dispose]()),
  };
}

ifAllowed.test("`Broker` requires its `password` of Kafka's clients too", async () => {
  await using broker = await Broker.start({ port: 0, password: "sesame" });
  const topics = async (login: string) => {
    await using client = await KafkaClient.connect(broker.kafkaUrl.replace("//", `//${login}`), {
      timeoutMs: 10_000,
    });
    return await client.topics();
  };
  assertEquals(await topics("admin:sesame@"), []);
  for (const login of ["", "admin:wrong@"]) await assertRejects(() => topics(login));
});

serverContract({
  name: "Broker",
  start: (options) => Broker.start({ kafkaPort: 0, ...options }),
  connect,
  login: (url, password) => connect(password ? url.replace("//", `//admin:${password}@`) : url),
  smallLimits: { maxMessageBytes: 100_000 },
  forgery: { path: "/forged", body: "AMQP\0\0\x09\x01" },
  async waitOnServer({ amqp }) {
    await amqp.declareQueue("later");
    await amqp.publish("later", "", { delayMs: 50 });
    for await (const _ of amqp.consume("later")) break;
  },
  async startMinute({ amqp }) {
    await amqp.declareQueue("brief", { arguments: { "x-message-ttl": 60_000 } });
    await amqp.publish("brief", "");
    return async () => (await amqp.peek("brief")).length === 0;
  },
  async flood(url, stall) {
    const client = await AmqpClient.connect(url);
    await client.call(1, "queue.declare", { queue: "large" });
    client.publish(1, { routingKey: "large" }, new Uint8Array(2 ** 20));
    stall();
    for (let i = 0; i < 192; i++) {
      client.send(1, "basic.get", { queue: "large" });
      client.send(1, "basic.recover", { requeue: true });
    }
    return { [Symbol.asyncDispose]: () => Promise.resolve(client[Symbol.dispose]()) };
  },
  startOnFolder: (path) => Broker.start({ port: 0, dataDir: path }),
  async echoJson({ amqp, kafka }, json) {
    await using state = await Database.open("state", { fileSystem: new MemoryFileSystem() });
    for (const topic of ["in", "rows", "out"]) await kafka.createTopic(topic);
    const topology = new Topology();
    const stream = topology.stream<object>("in");
    stream.filter(() => true).to("out");
    stream.groupBy(() => "k", "by-key").aggregate<object[]>([], (all, one) => [...all, one]).to(
      "out",
    );
    stream.joinTable("rows").map(([, row]) => row).to("out");
    await kafka.producer().send("rows", { key: "k", value: json, timestamp: 1 });
    await kafka.producer().send("in", { key: "k", value: json, timestamp: 2 });
    await using _job = await StreamJob.start(kafka, topology, { id: "job", state });
    const echoes: string[] = [];
    await until("three records", async () => {
      const { records } = await kafka.read({ topic: "out", partition: 0, offset: 0 });
      echoes.splice(0, Infinity, ...records.map(({ value }) => text(value!)));
      return echoes.length === 3;
    });
    // A 64-bit header, through a queue and into a topic.
    const id = 1234567890123456789n;
    await amqp.declareExchange("bridge", "x-kafka-topic");
    await amqp.declareQueue("q");
    await amqp.bind({ source: "bridge", queue: "q" });
    await amqp.publish({ exchange: "bridge" }, json, { headers: { id } });
    const [message] = await amqp.peek("q");
    const { records: [record] } = await kafka.read({ topic: "bridge", partition: 0, offset: 0 });
    assertEquals([message!.headers.id, text(record!.headers.id!)], [id, `${id}`]);
    return [...echoes, message!.text(), text(record!.value!)];
  },
  async withFailingCallbacks(fail) {
    await using broker = await Broker.start({ port: 0 });
    await using state = await Database.open("state", { fileSystem: new MemoryFileSystem() });
    const { kafka } = broker;
    await kafka.createTopic("in");
    await kafka.producer().send("in", { value: "1" });
    const jobs: ((topology: Topology) => unknown)[] = [
      (topology) => topology.stream("in").map(fail),
      (topology) => topology.stream("in", { time: fail as never }),
      (topology) => topology.stream("in").groupBy(fail as never, "by-key"),
      (topology) => topology.stream("in").aggregate<unknown>(0, fail),
    ];
    for (const [index, build] of jobs.entries()) {
      const topology = new Topology();
      build(topology);
      const job = await StreamJob.start(kafka, topology, { id: `job${index}`, state });
      await assertRejects(() => job.finished, Error, "Cannot process");
    }
    // The steps run in the job's own process, and no client hears of them.
    return (await kafka.topics()).map(({ name }) => name);
  },
  notApplicable: { "stale socket": "it listens on TCP only" },
});

const upkeep: Omit<StoreSubject, "name" | "fixtures" | "open"> = {
  advice: /broker repair/,
  bookkeeping: /(meta|checkpoint|\.index|\.exists)$/,
  smallHeapMib: 176,
  repair: (folder) => Broker.repair(folder),
  tear(folder) {
    const log = fs.readdirSync(folder).find((name) =>
      /^(amqp_queue|topic|own).*[\da-f]{24}$/.test(name)
    );
    const segment = fs.readdirSync(`${folder}/${log}`).sort().findLast((name) =>
      name.endsWith(".log")
    );
    const path = `${folder}/${log}/${segment}`;
    fs.appendFileSync(path, new Uint8Array(23).fill(1));
    return { path, sizeBytes: 23 };
  },
};

function isRunning({ finished }: Broker): Promise<boolean> {
  return Promise.race([finished, true]).then((value) => value === true, () => false);
}

storeContract({
  ...upkeep,
  name: "A broker's queue",
  fixtures: { folder: new URL("./testdata/folders/queue/", import.meta.url), format: 1 },
  async open(path, log) {
    const broker = await Broker.start({ port: 0, dataDir: path, log });
    const { amqp } = broker;
    return {
      async put(key, value) {
        await amqp.declareQueue("q");
        await amqp.publish("q", value, { messageId: key });
      },
      async get(key) {
        // A repair gives another name to a queue whose declaration is lost.
        const [{ name = "q", ready = 0 } = {}] = await amqp.queues();
        const messages = await amqp.peek(name, 100).catch(() => []);
        const found = messages.find(({ properties }) => properties.messageId === key);
        if (found || messages.length === 0 || messages.length === ready) return found?.text();

        // Only a consumer gets to the end of a long queue.
        let left = ready;
        for await (const message of amqp.consume(name)) {
          if (message.properties.messageId === key) return message.text();
          message.ack();
          if (--left === 0) break;
        }
      },
      isHealthy: () => isRunning(broker),
      async readEverything() {
        await amqp.peek("q", 1e9);
        const { ready } = (await amqp.queues())[0]!;
        using client = await AmqpClient.connect(broker.url);
        await client.call(1, "basic.get", { queue: "q" });
        await client.call(1, "basic.consume", { queue: "q" });
        for (let left = ready - 1; left > 0; left--) client.skipped.shift() ?? await client.next();
        await client.call(0, "connection.close");
      },
      [Symbol.asyncDispose]: () => broker.close(),
    };
  },
  notApplicable: {
    "refused write": "on a full disk, publishers wait",
    "full disk": "on a full disk, publishers wait",
  },
});

storeContract({
  ...upkeep,
  name: "A broker's topic",
  fixtures: { folder: new URL("./testdata/folders/topic/", import.meta.url), format: 1 },
  refusesLog: /kafka storage error/,
  async open(path, log) {
    const broker = await Broker.start({ port: 0, dataDir: path, log });
    const kafka = await KafkaClient.connect(broker.kafkaUrl, { timeoutMs: 10_000 });
    // The client would call a broker that has stopped until its timeout.
    broker.finished.catch(() => kafka.close());
    const producer = kafka.producer();
    let created: Promise<unknown> | undefined;
    const place = { topic: "t", partition: 0 };
    const read = (offset: number) => broker.kafka.read({ ...place, offset });
    return {
      async put(key, value) {
        await (created ??= kafka.createTopic("t", {
          configs: { "segment.bytes": value.length < 1_000 ? 2_000 : 2 ** 24 },
        }));
        const [sent] = await producer.send("t", { key, value });
        // The broker's own log of offsets is to be held to the contract too.
        if (value.length < 1_000) await kafka.commit(key, [sent!]);
      },
      async get(key) {
        if ((await broker.kafka.topics()).length === 0) return undefined;
        for (let offset = await broker.kafka.offsetOf(place, "earliest");;) {
          const { records, nextOffset } = await read(offset);
          const value = records.find((record) => text(record.key!) === key)?.value;
          if (value && value.length < 1_000 && (await kafka.committed(key)).length === 0) return;
          if (value || nextOffset === offset) return value ? text(value) : undefined;
          offset = nextOffset;
        }
      },
      isHealthy: () => isRunning(broker),
      position: () => broker.kafka.offsetOf(place, "latest"),
      async *feed(since) {
        for (let offset = Number(since);;) {
          const { records, nextOffset } = await read(offset);
          if (nextOffset === offset) return;
          yield* records.map((record) => text(record.key!));
          offset = nextOffset;
        }
      },
      async readEverything() {
        await Promise.all(Array.from({ length: 16 }, () => read(0)));
        for (let [offset, next] = [-1, 0]; next > offset;) {
          offset = next;
          next = (await read(offset)).nextOffset;
        }
      },
      async [Symbol.asyncDispose]() {
        await kafka.close();
        await broker.close();
      },
    };
  },
});

storeContract({
  ...upkeep,
  name: "LogStore",
  fixtures: { folder: new URL("./testdata/folders/log_store/", import.meta.url), format: 1 },
  async open(path, log, purpose) {
    const segmentBytes = purpose === "fill" ? 2 ** 24 : 2_000;
    await using opening = new AsyncDisposableStack();
    const store = opening.use(LogStore.open(path, { log, segmentBytes, sync: "interval" }));
    const own = store.log("own");
    opening.move();
    return {
      async put(key, value) {
        own.append([{ key: bytes(key), value: bytes(value) }]);
        await own.flush();
      },
      get(key) {
        for (const record of own.records(0)) {
          if (text(record.key!) === key) return Promise.resolve(text(record.value!));
        }
        return Promise.resolve(undefined);
      },
      isHealthy: () => store.failure === undefined,
      position: () => own.durableOffset,
      *feed(since) {
        for (const record of own.records(Number(since))) yield text(record.key!);
      },
      [Symbol.asyncDispose]: () => store.close(),
    };
  },
  repair: (folder) => LogStore.repair(folder),
  notApplicable: { "bounded reads": "each read takes its number of bytes" },
});
