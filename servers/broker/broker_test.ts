import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { activityOf } from "../common/activity.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { closeStream } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { bytes, connect, text } from "./_test_helpers.ts";
import { AmqpClient } from "./amqp/client.ts";
import { KafkaClient } from "./client/mod.ts";
import { readAll, requester } from "./kafka/_test_broker.ts";
import { AmqpError, Broker, type BrokerOptions } from "./mod.ts";

ifAllowed.test("`consume()` retries with backoff, keeps the reason, and `redrive()` starts anew", async () => {
  const clock = new ManualClock();
  await using broker = await Broker.start({ port: 0, clock });
  const { amqp } = broker;
  await amqp.declareQueue("jobs");
  await amqp.publish("jobs", "job", { headers: { user: 7 } });
  const counts = async () => (await amqp.queues()).map(({ ready, pending }) => [ready, pending]);
  for await (const message of amqp.consume("jobs", { retries: 2, backoffMs: 1_000 })) {
    await message.fail(new RangeError(`try ${message.attempt}`));
    if (message.attempt === 3) break;
    await clock.advance(749 * message.attempt);
    assertEquals(await counts(), [[0, 1]]);
    await clock.advance(251 * message.attempt);
  }
  const [letter] = await amqp.peek("jobs.dead");
  assertEquals(letter!.death, { queue: "jobs", reason: "rejected", error: "RangeError: try 3" });
  await amqp.publish("jobs.dead", "not a dead letter");
  assertEquals(await amqp.redrive("jobs.dead"), 1);
  assertEquals(await counts(), [[1, 0], [1, 0]]);
  const [again] = await amqp.peek("jobs");
  assertEquals([again!.text(), again!.attempt, again!.headers.user], ["job", 1, 7]);
});

ifAllowed.test("A loop over `consume()` gives back what it has not settled, however it ends", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { amqp } = broker;
  await amqp.declareQueue("q");
  for (const body of "abc") await amqp.publish("q", body);
  for await (const _ of amqp.consume("q")) break;
  const [seen, stop] = [[] as unknown[], new AbortController()];
  for await (const message of amqp.consume("q", { prefetch: 1, signal: stop.signal })) {
    seen.push([message.text(), message.redelivered]);
    message.ack();
    if (seen.length === 2) stop.abort();
  }
  assertEquals(seen, [["a", true], ["b", false]]);
  const deleting = async () => {
    for await (const _ of amqp.consume("q")) await amqp.deleteQueue("q");
  };
  await assertRejects(deleting, AmqpError, "no queue 'q'");
  await amqp.declareQueue("q");
  const idle = Array.fromAsync(amqp.consume("q"));
  await broker.close();
  assertEquals(await idle, []);
  await assertRejects(() => amqp.publish("q", ""), AmqpError, "closed");
});

ifAllowed.test("`publish()` copies its body, and refuses what it cannot send", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { amqp } = broker;
  await amqp.declareQueue("q");
  const body = bytes("one");
  const publishing = amqp.publish("q", body);
  body.fill(0);
  await publishing;
  assertEquals((await amqp.peek("q")).map((message) => message.text()), ["one"]);
  await assertRejects(() => amqp.publish("nope", ""), AmqpError, "no queue 'nope'");
  await assertRejects(() => amqp.publish("q", {} as never), TypeError, '"body"');
  await assertRejects(() => amqp.publish("q", "", { delay: 1 } as never), TypeError, "delayMs");
  await assertRejects(() => amqp.publish("q", "", { headers: new Map() as never }), TypeError);
  await assertRejects(() => amqp.declareQueue("é".repeat(128)), TypeError, "255 bytes");
  await assertRejects(() => amqp.bind({ source: "amq.topic" }), TypeError, "either");
  assertThrows(() => broker.vhost("shop"), TypeError);
});

ifAllowed.test("A message crosses between an exchange and a topic once each way, also after a restart", async () => {
  using folder = temporaryFolder();
  const bodies = async ({ amqp }: Broker) => (await amqp.peek("all")).map((one) => one.text());
  {
    await using broker = await Broker.start({ port: 0, dataDir: folder.path });
    const { amqp, kafka } = broker;
    await kafka.createTopic("orders");
    await kafka.producer().send("orders", { value: "before the exchange" });
    await amqp.declareQueue("all");
    await amqp.declareExchange("orders", "x-kafka-topic");
    await amqp.bind({ source: "amq.topic", queue: "all", routingKey: "#" });
    await amqp.bind({ source: "amq.topic", exchange: "orders", routingKey: "#" });
    await amqp.bind({ source: "orders", exchange: "amq.topic", routingKey: "#" });
    const options = { headers: { size: 3 }, contentType: "text/plain" };
    await amqp.publish({ exchange: "amq.topic", routingKey: "eu.new" }, "from AMQP", options);
    await kafka.producer().send("orders", {
      key: "us.new",
      value: "from Kafka",
      headers: { a: "b" },
    });
    await until(async () => (await kafka.groups())[0]!.lag === 0);
    const { records } = await kafka.read({ topic: "orders", partition: 0, offset: 1 });
    assertEquals(records.map(({ key }) => text(key!)), ["eu.new", "us.new"]);
    const { size, "content-type": type } = records[0]!.headers;
    assertEquals([text(size!), text(type!)], ["3", "text/plain"]);
    const { routingKey, headers } = (await amqp.peek("all"))[1]!;
    assertEquals([routingKey, headers.a, headers["x-kafka-offset"]], ["us.new", "b", 2]);
  }
  await using broker = await Broker.start({ port: 0, dataDir: folder.path });
  await broker.kafka.producer().send("orders", { value: "later" });
  await until(async () => (await bodies(broker)).includes("later"));
  assertEquals(await bodies(broker), ["from AMQP", "from Kafka", "later"]);
});

ifAllowed.test("`users` guard both protocols, and an open address needs a decision", async () => {
  const wrong: BrokerOptions[] = [
    { hostname: "0.0.0.0" },
    { users: undefined },
    { users: {} },
    { users: { ada: "" } },
    { sync: "never" },
  ];
  for (const options of wrong) {
    await assertRejects(() => Broker.start({ port: 0, ...options }), TypeError);
  }
  await using broker = await Broker.start({ port: 0, users: { ada: "secret" } });
  await assertRejects(() => connect(broker), AmqpError, "ACCESS_REFUSED");
  await assertRejects(() => KafkaClient.connect(broker.kafkaUrl, { timeoutMs: 200 }));
  await using client = await KafkaClient.connect(broker.kafkaUrl.replace("//", "//ada:secret@"));
  assert(await client.createTopic("t"));
});

ifAllowed.test("`dropConnections()` requeues what a client had", async () => {
  await using broker = await Broker.start({ port: 0 });
  using client = await connect(broker);
  await client.declare("q");
  client.put("q", "x");
  await client.get("q", false);
  broker.dropConnections();
  await assertRejects(() => client.next(), AmqpError, "closed the connection");
  assertEquals((await broker.amqp.queues())[0]!.ready, 1);
  await assertRejects(() => broker.rebalance("nobody"), Error, "does not exist");
});

ifAllowed.test("The console's activity shows both protocols, without polls that succeed", async () => {
  await using broker = await Broker.start({ port: 0 });
  await broker.kafka.createTopic("t");
  const stream = await dial({ hostname: "127.0.0.1", port: broker.kafkaPort });
  using _closing = { [Symbol.dispose]: () => closeStream(stream) };
  const send = requester(stream);
  using client = await AmqpClient.connect(broker.url);
  const activity = activityOf(broker);
  const seen: string[] = [];
  activity.record = ({ client, text, error }) =>
    void seen.push(`${client}: ${text}${error ? ` ! ${error}` : ""}`);
  activity.isWatched = true;
  for (const name of ["t", "absent"]) {
    await send("Fetch", { topics: [{ name, partitions: [{ partition: 0 }] }] }, 12);
  }
  await send("OffsetFetch", { groupId: "g", topics: [{ name: "t", partitions: [0] }] }, 7);
  await send("Heartbeat", { groupId: "g" });
  await client.call(1, "queue.declare", { queue: "q", durable: true });
  await assertRejects(() => client.call(1, "queue.purge", { queue: "absent" }));
  assertEquals(seen.slice(0, 4), [
    "Kafka test: Fetch absent ! unknown_topic_or_partition",
    "Kafka test: OffsetFetch group g t",
    "Kafka test: Heartbeat group g ! unknown_member_id",
    "AMQP guest: queue.declare queue='q' durable=true",
  ]);
  assertMatch(seen[4]!, /^AMQP guest: queue.purge queue='absent' ! .*no queue 'absent'/);
});

ifAllowed.test("A topic gets an exchange's headers as text, and refuses what is delayed or too large", async () => {
  await using broker = await Broker.start({ port: 0 });
  await broker.kafka.createTopic("t", { configs: { "max.message.bytes": 1_000 } });
  await broker.amqp.declareExchange("t", "x-kafka-topic");
  const headers = {
    none: null,
    number: 1,
    date: new Date(0),
    table: { big: 2n ** 60n, list: [true] },
  };
  await broker.amqp.publish({ exchange: "t" }, "a", { headers });
  const [record] = await readAll(broker.kafka, "t");
  assertEquals(record!.key, null);
  assertEquals(
    Object.keys(headers).map((name) => record!.headers[name] && text(record!.headers[name])),
    [null, "1", "1970-01-01T00:00:00.000Z", '{"big":"1152921504606846976","list":[true]}'],
  );
  for (const [body, delayMs] of [["b", 1_000], ["b".repeat(1_000), 0]] as const) {
    const sent = broker.amqp.publish({ exchange: "t" }, body, { delayMs });
    await assertRejects(() => sent, Error, "a queue has refused it");
  }
});
