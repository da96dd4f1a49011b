// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { LogStore, standalone } from "../log/mod.ts";
import { amqpLife, consumeMegabyte, flood } from "./_test_amqp_life.ts";
import { kafkaLife } from "./_test_kafka_life.ts";

function openLogs(life) {
  const store = LogStore.open(life.folder, { clock: life.clock, segmentBytes: 8_192 });
  return { ...standalone(store), close: () => store.close() };
}

lifeContract({
  ...kafkaLife(1, openLogs),
  name: "A Kafka broker",
  fixtures: { folder: new URL("../testdata/lives/kafka/", import.meta.url), format: 1 },
  restarts: 20,
});

const amqp = amqpLife(1, openLogs);
lifeContract({
  ...amqp,
  name: "An AMQP broker",
  fixtures: { folder: new URL("../testdata/lives/amqp/", import.meta.url), format: 1 },
  restarts: 20,
  operations: { ...amqp.operations, flood },
  work: { ...amqp.work, "trimmed queue": "counted" },
  steady: { ...amqp.steady, "messages that are consumed": consumeMegabyte },
});
