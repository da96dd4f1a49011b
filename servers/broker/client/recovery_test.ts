// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { readAll, testBroker, text } from "../kafka/_test_broker.ts";
import { CLIENT_LIMITS } from "../kafka/protocol/error_table.ts";
import { ERRORS, refusal } from "../kafka/protocol/kafka_error.ts";
import { Cluster } from "./cluster.ts";
import { KafkaError } from "./mod.ts";

const valuesOf = async (client) => (await readAll(client, "t")).map(({ value }) => text(value));

/** Lets a function answer the requests of one API. It gets the means to ask the broker. */
function intercept(api, answer) {
  const { send } = Cluster.prototype;
  return stub(Cluster.prototype, "send", function (...args) {
    const ask = () => send.apply(this, args);
    return args[1] === api ? answer(ask) : ask();
  });
}

/** Counts the pauses before retries, and leaves out their time. */
function countPauses() {
  return stub(Cluster.prototype, "pause", (streak) => Promise.resolve(void streak.retries++));
}

/** Returns a response for partition 0 of `t`. */
const failure = (name) => ({
  error: 0,
  topics: [{ name: "t", partitions: [{ partition: 0, error: ERRORS[name] }] }],
});

Deno.test("a producer splits a batch in order, and refuses only the record that is too large", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t", { configs: { "max.message.bytes": 300 } });
  const producer = broker.client.producer();
  const values = Array.from({ length: 40 }, (_, i) => `${i}`.padEnd(i === 17 ? 400 : 50));

  const results = await Promise.allSettled(values.map((value) => producer.send("t", { value })));
  const { code, isOutcomeUnknown } = results[17].reason;
  assertEquals([code, isOutcomeUnknown], ["message_too_large", false]);
  assertEquals(await valuesOf(broker.client), values.toSpliced(17, 1));
  assertEquals(results.toSpliced(17, 1).map(({ value }) => value[0].offset), [...Array(39).keys()]);
});

Deno.test("a send with one record that is too large writes none of its records", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t", { configs: { "max.message.bytes": 300 } });
  const producer = broker.client.producer();
  const sends = [["a", "b"], ["c", "d", "e".repeat(400), "f"], ["g"]];

  const results = await Promise.allSettled(
    sends.map((values) => producer.send("t", values.map((value) => ({ value })))),
  );
  assertEquals(results.map(({ reason }) => reason?.isOutcomeUnknown), [
    undefined,
    false,
    undefined,
  ]);
  assertEquals(await valuesOf(broker.client), ["a", "b", "g"]);
});

Deno.test("a transaction commits the halves of a batch", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t", { configs: { "max.message.bytes": 300 } });
  const producer = broker.client.producer({ transactionalId: "x", transactionTimeoutMs: 600_000 });
  const values = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(50));

  await producer.transaction(() => producer.send("t", values.map((value) => ({ value }))));
  assertEquals(await valuesOf(broker.client), values);
});

for (const name of ["unknown_producer_id", "out_of_order_sequence_number", "message_too_large"]) {
  Deno.test(`a batch that may be stored is not written again after ${name}`, async () => {
    await using broker = testBroker();
    await broker.client.createTopic("t");
    const answers = [
      (ask) => ask().then(() => Promise.reject(refusal("network_exception"))),
      () => Promise.resolve(failure(name)),
    ];
    using _send = intercept("Produce", (ask) => answers.shift()?.(ask) ?? ask());

    const sent = broker.client.producer().send("t", [{ value: "1" }, { value: "2" }]);
    assertEquals((await assertRejects(() => sent, KafkaError)).isOutcomeUnknown, true);
    assertEquals(await valuesOf(broker.client), ["1", "2"]);
  });
}

for (const api of ["Produce", "DescribeConfigs"]) {
  Deno.test(`a batch above the topic's limit is split after a lost response to ${api}`, async () => {
    await using broker = testBroker();
    await broker.client.createTopic("t", { configs: { "max.message.bytes": 300 } });
    const answers = [(ask) => ask().then(() => Promise.reject(refusal("network_exception")))];
    using _send = intercept(api, (ask) => answers.shift()?.(ask) ?? ask());
    const values = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(50));

    await broker.client.producer().send("t", values.map((value) => ({ value })));
    assertEquals(await valuesOf(broker.client), values);
  });
}

Deno.test("a send writes nothing behind a batch that has failed", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t");
  const answers = [(ask) => ask(), () => Promise.resolve(failure("invalid_record"))];
  using _send = intercept("Produce", (ask) => answers.shift()?.(ask) ?? ask());
  const producer = broker.client.producer();
  const values = ["a", "b", "c"].map((letter) => letter.repeat(CLIENT_LIMITS.batchBytes * 0.6));

  const [failed] = await Promise.allSettled([
    producer.send("t", values.map((value) => ({ value }))),
    producer.send("t", { value: "other" }),
  ]);
  assertEquals([failed.reason.code, failed.reason.isOutcomeUnknown], ["invalid_record", true]);
  assertEquals((await valuesOf(broker.client)).map((value) => value[0]), ["a", "o"]);
});

Deno.test("a topic or partition that does not exist fails without a pause", async () => {
  await using broker = testBroker({ autoCreateTopics: false });
  const { client } = broker;
  await client.createTopic("t");
  await client.createTopic("gone");
  await client.deleteTopic("gone");
  using pauses = countPauses();

  const calls = ["missing", "gone"].flatMap((topic) => [
    () => client.read({ topic, partition: 0, offset: 0 }),
    () => client.offsetOf({ topic, partition: 0 }, "latest"),
    () => client.commit("g", [{ topic, partition: 0, offset: 0 }]),
    () => client.topics([topic]),
    () => client.configs(topic),
    () => client.deleteTopic(topic),
    () => client.producer().send(topic, { value: "1" }),
  ]);
  calls.push(
    () => client.read({ topic: "t", partition: 9, offset: 0 }),
    () => client.commit("g", [{ topic: "t", partition: 9, offset: 0 }]),
    () => client.producer().send("t", { value: "1", partition: 9 }),
  );
  for (const call of calls) {
    assertEquals((await assertRejects(call, KafkaError)).code, "unknown_topic_or_partition");
    assertEquals(pauses.calls.length, 0, `${call}`);
  }
});

Deno.test("a client waits for the brokers to hear of a topic that it has created", async () => {
  await using broker = testBroker({ autoCreateTopics: false });
  await broker.client.createTopic("t");
  let left = 3;
  using _send = intercept("Metadata", async (ask) => {
    const response = await ask();
    if (left-- > 0) response.topics[0].error = ERRORS.unknown_topic_or_partition;
    return response;
  });

  await broker.client.producer().send("t", { value: "1" });
  assertEquals(await valuesOf(broker.client), ["1"]);
});

Deno.test("a single broker's failed disk ends a send after a few retries", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t");
  using _pauses = countPauses();
  let attempts = 0;
  using _send = intercept("Produce", () => {
    attempts++;
    return Promise.resolve(failure("kafka_storage_error"));
  });

  const sent = broker.client.producer().send("t", { value: "1" });
  assertEquals((await assertRejects(() => sent, KafkaError)).code, "kafka_storage_error");
  assertEquals(attempts, CLIENT_LIMITS.briefRetries + 1);
});

/** The codes that the protocol guide calls retriable, but `CORRUPT_MESSAGE`, which waiting does not mend. */
// deno-fmt-ignore
const RETRIABLE = [
  3, 5, 6, 7, 9, 13, 14, 15, 16, 19, 20, 41, 51, 56, 70, 71, 72, 74, 75, 78, 80, 83, 84, 88, 89,
  100, 103, 106, 122, 123, 133,
];

Deno.test("a consumer outlasts each retriable error when its retries are used up, and no other", async () => {
  await using broker = testBroker({ rebalanceDelayMs: 0 });
  await broker.client.createTopic("t");
  await broker.client.producer().send("t", { value: "1" });
  await using consumer = broker.client.consumer({ groupId: "g", topics: ["t"] });
  await consumer.poll();
  using _retries = stub(Cluster.prototype, "mayRetry", () => Promise.resolve(false));

  const outlasted = [];
  for (const [name, number] of Object.entries(ERRORS)) {
    if (number === 0 || name === "offset_out_of_range") continue;
    let left = 1;
    using _send = intercept("Fetch", (ask) => left-- > 0 ? Promise.resolve(failure(name)) : ask());
    consumer.rewind();
    if (await consumer.poll().then(() => true, () => false)) outlasted.push(number);
  }
  assertEquals(outlasted, RETRIABLE);
});

Deno.test("a consumer outlasts a failed disk while it looks for its first offset", async () => {
  await using broker = testBroker({ rebalanceDelayMs: 0 });
  await broker.client.createTopic("t");
  await broker.client.producer().send("t", { value: "1" });
  using _pauses = countPauses();
  let left = 3 * CLIENT_LIMITS.briefRetries;
  using _send = intercept(
    "ListOffsets",
    (ask) => left-- > 0 ? Promise.resolve(failure("kafka_storage_error")) : ask(),
  );

  await using consumer = broker.client.consumer({ groupId: "g", topics: ["t"] });
  assertEquals((await consumer.poll()).map(({ value }) => text(value)), ["1"]);
});

Deno.test("a rare error keeps its number for a code, and has its name in the message", async () => {
  await using broker = testBroker();
  using _send = intercept("Produce", () => Promise.resolve(failure("topic_authorization_failed")));

  const sent = broker.client.producer().send("t", { value: "1" });
  const { code, message } = await assertRejects(() => sent, KafkaError);
  assertEquals([code, message], ["error_29", "Cannot send to t: topic authorization failed"]);
});
