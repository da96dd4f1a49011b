import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { streamPair, writeAll } from "../../../_internal/net/byte_stream.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { until } from "../../../_internal/testing/until.ts";
import { bytes, connect, headersOf, seeded, TestClient, text } from "../_test_helpers.ts";
import { AmqpError, Broker, type BrokerOptions, type FieldTable } from "../mod.ts";
import { encodeTable } from "./fields.ts";
import { changeProperties, decodeProperties, NO_PROPERTIES } from "./message.ts";
import { PROTOCOL_HEADER } from "./methods.ts";

interface Rig {
  client: TestClient;
  broker: Broker;
  clock: ManualClock;
  /** Expects a channel error, and opens channel 1 again. */
  refused(call: Promise<unknown>, message: string): Promise<void>;
}

function amqpTest(name: string, run: (rig: Rig) => Promise<void>, options: BrokerOptions = {}) {
  ifAllowed.test(`AMQP: ${name}`, async () => {
    const clock = new ManualClock();
    await using broker = await Broker.start({ port: 0, clock, ...options });
    using client = await connect(broker);
    const refused = async (call: Promise<unknown>, message: string) => {
      await assertRejects(() => call, AmqpError, message);
      await client.call(1, "channel.open");
    };
    await run({ client, broker, clock, refused });
  });
}

const DEAD = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead" };

amqpTest("a topic exchange matches `*` and `#`, also after an unbind", async ({ client }) => {
  const keys = ["", "a", "a.b", "a.b.c", "b", "a..c"];
  const cases: Record<string, string[]> = {
    "#": keys,
    "*": ["a", "b"],
    "a.*": ["a.b"],
    "a.#": ["a", "a.b", "a.b.c", "a..c"],
    "#.b.#": ["a.b", "a.b.c", "b"],
    "a.*.c": ["a.b.c", "a..c"],
    [`${"#.".repeat(100)}x`]: [],
  };
  await client.declare("q");
  for (const [routingKey, expected] of Object.entries(cases)) {
    const binding = { queue: "q", exchange: "amq.topic", routingKey };
    await client.call(1, "queue.bind", binding);
    for (const key of keys) client.publish(1, { ...binding, routingKey: key }, bytes(key));
    assertEquals(await client.drain("q"), expected, routingKey);
    await client.call(1, "queue.unbind", binding);
  }
});

amqpTest(
  "exchanges that are bound in a circle deliver once, or to their alternate",
  async (rig) => {
    const { client } = rig;
    const declare = (exchange: string, type: string, settings = {}) =>
      client.call(1, "exchange.declare", { exchange, type, arguments: settings });
    await declare("a", "headers", { "alternate-exchange": "amq.fanout" });
    await declare("b", "fanout");
    const pattern = { "x-match": "any", size: 7, colour: "red" };
    await client.call(1, "exchange.bind", { source: "a", destination: "b", arguments: pattern });
    await client.call(1, "exchange.bind", { source: "b", destination: "a" });
    for (const [queue, exchange] of [["hit", "b"], ["miss", "amq.fanout"]] as const) {
      await client.declare(queue);
      await client.call(1, "queue.bind", { queue, exchange });
    }
    client.publish(1, { exchange: "a" }, bytes("7"), { headers: { size: 7 } });
    client.publish(1, { exchange: "a" }, bytes("text"), { headers: { size: "7" } });
    assertEquals([await client.drain("hit"), await client.drain("miss")], [["7"], ["text"]]);
  },
);

amqpTest("CC and BCC route too, and BCC is hidden", async ({ client }) => {
  for (const queue of "abc") await client.declare(queue);
  client.put("a", "x", { headers: { CC: ["b"], BCC: ["c"] } });
  for (const queue of "abc") {
    assertEquals({ ...headersOf((await client.get(queue))!) }, { CC: ["b"] });
  }
});

amqpTest("a requeued message keeps its place within its priority", async ({ client }) => {
  await client.declare("q", { "x-max-priority": 5 });
  for (const [index, priority] of [1, 9, 1, 5].entries()) client.put("q", `${index}`, { priority });
  for (let i = 0; i < 3; i++) await client.get("q", false);
  client.send(1, "basic.nack", { deliveryTag: 3, multiple: true, requeue: true });
  const again = (await client.get("q"))!;
  assertEquals([text(again.body), again.redelivered], ["1", true]);
  assertEquals(await client.drain("q"), ["3", "0", "2"]);
});

amqpTest("an expired message is dead-lettered with `x-death`", async ({ client, clock }) => {
  await client.declare("dead");
  await client.declare("q", { ...DEAD, "x-message-ttl": 5_000 });
  client.put("q", "own", { expiration: "1000", headers: { kept: true } });
  client.put("q", "queue's");
  assertEquals(await client.count("q"), 2);
  await clock.advance(1_000);
  const letter = (await client.get("dead"))!;
  const { time, ...death } = (headersOf(letter)["x-death"] as FieldTable[])[0]!;
  assertEquals(death, {
    count: 1,
    reason: "expired",
    queue: "q",
    exchange: "",
    "routing-keys": ["q"],
    "original-expiration": "1000",
  });
  assertEquals(time, new Date(Math.floor(clock.now() / 1_000) * 1_000));
  assertEquals([headersOf(letter).kept, decodeProperties(letter.properties).expiration], [
    true,
    undefined,
  ]);
  await clock.advance(4_000);
  assertEquals(await client.drain("dead"), ["queue's"]);
});

amqpTest("a circle of dead letters ends unless it has a rejection", async ({ client, clock }) => {
  await client.declare("q", { "x-dead-letter-exchange": "", "x-message-ttl": 10 });
  client.put("q", "x");
  for (const deliveryTag of [1, 2]) {
    await until(() => client.get("q", false));
    client.send(1, "basic.reject", { deliveryTag });
  }
  await until(() => client.count("q"));
  await clock.advance(10);
  assertEquals(await client.count("q"), 0);
});

amqpTest("a length limit drops the head, or refuses with a nack", async ({ client }) => {
  await client.declare("dead");
  await client.declare("head", { ...DEAD, "x-max-length-bytes": 4 });
  await client.declare("full", { "x-max-length": 1, "x-overflow": "reject-publish" });
  for (const body of ["aa", "bb", "c"]) client.put("head", body);
  await client.call(1, "confirm.select");
  for (const body of "xy") client.put("full", body);
  assertEquals((await client.expect("basic.nack")).deliveryTag, 2);
  assertEquals(await client.drain("head"), ["bb", "c"]);
  assertEquals([await client.drain("dead"), await client.drain("full")], [["aa"], ["x"]]);
});

amqpTest("a single active consumer hands over when it is cancelled", async ({ client }) => {
  await client.declare("q", { "x-single-active-consumer": true });
  for (const consumerTag of "ab") {
    await client.call(1, "basic.consume", { queue: "q", consumerTag, noAck: true });
  }
  const turn =
    async () => (client.put("q", ""), (await client.expect("basic.deliver")).consumerTag);
  assertEquals([await turn(), await turn()], ["a", "a"]);
  await client.call(1, "basic.cancel", { consumerTag: "a" });
  assertEquals(await turn(), "b");
});

amqpTest("the successor of a single active consumer starts with what that one had", async (rig) => {
  const { client, broker } = rig;
  await client.declare("q", { "x-single-active-consumer": true });
  for (const body of "12") client.put("q", body);
  await client.call(1, "basic.qos", { prefetchCount: 1 });
  await client.call(1, "basic.consume", { queue: "q" });
  using successor = await connect(broker);
  await successor.call(1, "basic.consume", { queue: "q" });
  await client.call(1, "channel.close");
  assertEquals(text((await successor.expect("basic.deliver")).body), "1");
});

amqpTest("a shared prefetch bounds the consumers of all queues", async ({ client }) => {
  await client.call(1, "basic.qos", { prefetchCount: 2, global: true });
  for (const queue of "ab") {
    await client.declare(queue);
    for (const body of "12") client.put(queue, queue + body);
    await client.call(1, "basic.consume", { queue });
  }
  assertEquals([await client.count("a"), await client.count("b")], [0, 2]);
  client.send(1, "basic.ack", { deliveryTag: 1 });
  assertEquals(await client.count("b"), 1);
});

amqpTest("delayed messages come in the order of their times", async ({ client, clock }) => {
  const settings = { "x-delayed-type": "fanout" };
  const exchange = "later";
  await client.call(1, "exchange.declare", {
    exchange,
    type: "x-delayed-message",
    arguments: settings,
  });
  await client.declare("q");
  await client.call(1, "queue.bind", { queue: "q", exchange });
  for (const delay of [300, "100", 0]) {
    client.publish(1, { exchange }, bytes(`${delay}`), { headers: { "x-delay": delay } });
  }
  assertEquals(await client.count("q"), 1);
  await clock.advance(300);
  await until(async () => await client.count("q") === 3);
  assertEquals(await client.drain("q"), ["0", "100", "300"]);
});

amqpTest("a direct reply reaches the channel that asked", async ({ client, broker, refused }) => {
  const replyTo = "amq.rabbitmq.reply-to";
  await client.declare("rpc");
  client.put("rpc", "early", { replyTo });
  await refused(client.next(), "fast reply consumer does not exist");
  await client.call(1, "basic.consume", { queue: replyTo, noAck: true });
  client.put("rpc", "ping", { replyTo });
  await client.count("rpc");
  using server = await connect(broker);
  server.put(decodeProperties((await server.get("rpc"))!.properties).replyTo!, "pong");
  assertEquals(text((await client.expect("basic.deliver")).body), "pong");
});

amqpTest("queues end with their owner, their last consumer or their time", async (rig) => {
  const { client, broker, clock, refused } = rig;
  const names = async () => (await broker.amqp.queues()).map(({ name }) => name);
  using other = await connect(broker);
  await other.call(1, "queue.declare", { queue: "own", exclusive: true });
  await refused(client.get("own"), "RESOURCE_LOCKED");
  await client.call(1, "queue.declare", { queue: "auto", autoDelete: true });
  await client.declare("idle", { "x-expires": 1_000 });
  await client.call(1, "basic.consume", { queue: "auto", consumerTag: "c" });
  await client.call(1, "basic.cancel", { consumerTag: "c" });
  assertEquals(await names(), ["idle", "own"]);
  await other.call(0, "connection.close");
  await clock.advance(1_000);
  assertEquals(await names(), []);
});

amqpTest(
  "near misses of arguments, and streams, are refused by name",
  async ({ client, refused }) => {
    await refused(client.declare("q", { "x-mesage-ttl": 1 }), 'Did you mean "x-message-ttl"');
    await refused(client.declare("q", { "x-message-ttl": "1" }), "x-message-ttl");
    await refused(client.declare("q", { "x-queue-type": "stream" }), '"stream"');
    await refused(
      client.call(1, "exchange.declare", { exchange: "e", type: "x-random" }),
      "x-random",
    );
    await client.declare("q", { "x-max-length": 1 });
    await refused(client.declare("q"), "inequivalent arg 'x-max-length'");
    await refused(client.declare("q", { "x-max-length": { a: 1 } }), "x-max-length");
    await refused(client.declare("amq.q"), "ACCESS_REFUSED");
    client.put("q", "", { userId: "admin" });
    await refused(client.next(), "user_id");
  },
);

amqpTest("virtual hosts are apart, and logins are checked", async ({ client, broker }) => {
  await client.declare("q");
  using other = await connect(broker, "amqp://ada:p%40ss@localhost/shop");
  await assertRejects(() => other.count("q"), AmqpError, "no queue 'q' in vhost 'shop'");
  for (const login of ["ada:pass", "bob:p%40ss", "constructor:x"]) {
    await assertRejects(() => connect(broker, `amqp://${login}@h`), AmqpError, "ACCESS_REFUSED");
  }
  await assertRejects(() => connect(broker, "amqp://h/other"), AmqpError, "NOT_ALLOWED");
}, { users: { guest: "guest", ada: "p@ss" }, vhosts: ["shop"] });

amqpTest("a consumer that never acknowledges is bounded, then closed", async (rig) => {
  const { client, clock, refused } = rig;
  await client.declare("q");
  for (const body of "abcde") client.put("q", body);
  await client.call(1, "basic.consume", { queue: "q" });
  assertEquals(await client.count("q"), 2);
  await clock.advance(30 * 60_000 + 1);
  await refused(client.expect("channel.close"), "timed out");
  assertEquals(await client.drain("q"), [..."abcde"]);
}, { limits: { maxUnacknowledged: 3 } });

amqpTest("sizes and counts beyond the limits are refused", async ({ client, refused }) => {
  await client.declare("q");
  await refused(client.declare("r"), "maxQueues");
  client.put("q", "x".repeat(1_001));
  await refused(client.next(), "message size 1001");
  await client.call(1, "tx.select");
  for (let i = 0; i < 9; i++) client.put("q", "x".repeat(1_000));
  await refused(client.call(1, "tx.commit"), "uncommitted");
  assertEquals(await client.count("q"), 0);
  await assertRejects(() => client.call(3, "channel.open"), AmqpError, "channel_max");
}, {
  limits: { maxQueues: 1, maxMessageBytes: 1_000, maxUncommittedBytes: 5_000, maxChannels: 2 },
});

amqpTest("a transient queue beyond its share of the heap keeps its order", async ({ client }) => {
  await client.declare("q", {}, false);
  const bodies = Array.from({ length: 300 }, (_, i) => `${i}`.padEnd(500));
  for (let round = 0; round < 2; round++) {
    for (const body of bodies) client.put("q", body);
    const { deliveryTag } = (await client.get("q", false))!;
    client.send(1, "basic.reject", { deliveryTag, requeue: true });
    assertEquals(await client.drain("q"), bodies);
  }
}, { limits: { maxTransientBytes: 10_000 } });

amqpTest("broken frames end their connection with the protocol's error", async ({ broker }) => {
  const cases: [number[], string][] = [
    [[1, 0, 1, 255, 255, 255, 255], "FRAME_ERROR"],
    [[1, 0, 1, 0, 0, 0, 1, 0, 0], "end marker"],
    [[1, 0, 1, 0, 0, 0, 7, 0, 50, 0, 10, 0, 0, 200, 206], "longer than its frame"],
    [[1, 0, 1, 0, 0, 0, 4, 0, 99, 0, 1, 206], "NOT_IMPLEMENTED"],
    [[3, 0, 1, 0, 0, 0, 1, 7, 206], "UNEXPECTED_FRAME"],
    [[3, 0, 2, 0, 0, 0, 1, 7, 206], "CHANNEL_ERROR"],
  ];
  for (const [frame, message] of cases) {
    using client = await connect(broker);
    client.writer.append(Uint8Array.from(frame));
    client.flush();
    await assertRejects(() => client.next(), AmqpError, message);
  }
  const [near, far] = streamPair();
  const served = broker.serve("amqp", far);
  await writeAll(near, bytes("GET / HTTP/1.1\r\n\r\n"));
  const answer = new Uint8Array(8);
  await near.read(answer);
  assertEquals([answer, await near.read(answer)], [PROTOCOL_HEADER, null]);
  near.close();
  await served;
});

async function sendDamagedTraffic(seed: number): Promise<void> {
  const errors: unknown[] = [];
  const log = ({ level, error }: { level: string; error?: unknown }) =>
    void (error !== undefined || level === "error" ? errors.push(error) : 0);
  await using broker = await Broker.start({ port: 0, log });
  const headers = { a: [1, { b: new Date(0) }], CC: ["q"], "x-death": [{ queue: "q", count: 1 }] };
  for (let run = 0; run < 300; run++) {
    const random = seeded(300 * seed + run);
    const [near, far] = streamPair();
    const served = broker.serve("amqp", far);
    const client = new TestClient(near);
    await client.open(new URL("amqp://localhost"));
    const { writer } = client;
    writer.method(1, "queue.declare", { queue: "q", arguments: { ...DEAD, "x-max-length": 1 } });
    writer.method(1, "basic.publish", { routingKey: "q" });
    writer.content(
      1,
      changeProperties(NO_PROPERTIES, { headers, expiration: "9" }),
      bytes("x"),
      4_096,
    );
    writer.method(1, "basic.get", { queue: "q" });
    writer.method(1, "basic.nack", { deliveryTag: 1 });
    for (let i = 0; i <= random(2); i++) writer.bytes[random(writer.length)] = random(256);
    await writeAll(near, writer.view());
    await near.closeWrite();
    await served;
    assertEquals(errors, [], `run ${run}`);
  }
  if (IS_SHORT_FORM) assert(broker.stats().amqp.published > 50);
}

ifAllowed.test("AMQP: damaged traffic never causes an internal error (seeded)", async () => {
  for (const seed of drawSeeds([0])) await sendDamagedTraffic(seed);
});

amqpTest("a client that misses its heartbeats is dropped", async ({ broker }) => {
  const [near, far] = streamPair();
  const served = broker.serve("amqp", far);
  await new TestClient(near).open(new URL("amqp://localhost"), 1);
  await served;
  const frame = new Uint8Array(8);
  await near.read(frame);
  assertEquals([...frame], [8, 0, 0, 0, 0, 0, 0, 0xce]);
});

amqpTest("AMQPLAIN logs in, and an unknown mechanism does not", async ({ broker }) => {
  const cases = [
    ["AMQPLAIN", "guest", "connection.tune"],
    ["AMQPLAIN", "wrong", "access_refused"],
    ["EXTERNAL", "guest", "command_invalid"],
  ] as const;
  for (const [mechanism, PASSWORD, outcome] of cases) {
    const [near, far] = streamPair();
    broker.serve("amqp", far);
    using client = new TestClient(near);
    client.writer.append(PROTOCOL_HEADER);
    const response = encodeTable({ LOGIN: "guest", PASSWORD });
    const clientProperties = { capabilities: { authentication_failure_close: true } };
    client.send(0, "connection.start-ok", { mechanism, response, clientProperties });
    await client.expect("connection.start");
    assertEquals(await client.next().then(({ name }) => name, ({ code }) => code), outcome);
  }
});
