// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { readAll, testBroker } from "../kafka/_test_broker.ts";
import { refusal } from "../kafka/protocol/kafka_error.ts";
import { Cluster } from "./cluster.ts";
import { KafkaError } from "./mod.ts";

const PLACE = { topic: "t", partition: 0, offset: 0 };

/** The client's writes, by the request that makes each take effect. */
const WRITES = {
  Produce: (client) => client.producer().send("t", { value: "1" }),
  EndTxn(client) {
    const producer = client.producer({ transactionalId: "x" });
    return producer.transaction(() => producer.send("t", { value: "1" }));
  },
  CreateTopics: (client) => client.createTopic("u"),
  DeleteTopics: (client) => client.deleteTopic("t"),
  CreatePartitions: (client) => client.setPartitions("t", 2),
  IncrementalAlterConfigs: (client) => client.setConfigs("t", { "retention.ms": 1 }),
  DeleteRecords: (client) => client.deleteRecords(PLACE),
  OffsetCommit: (client) => client.commit("g", [PLACE]),
  DeleteGroups: (client) => client.deleteGroup("g"),
};

Deno.test("`KafkaError.isOutcomeUnknown` survives the refusal of a write's retry", async () => {
  const { send } = Cluster.prototype;
  for (const [api, write] of Object.entries(WRITES)) {
    for (const first of ["network_exception", "not_enough_replicas"]) {
      await using broker = testBroker();
      await broker.client.createTopic("t");

      const answers = [first, "policy_violation"];
      using _send = stub(Cluster.prototype, "send", function (...args) {
        return args[1] === api ? Promise.reject(refusal(answers.shift())) : send.apply(this, args);
      });
      const { code, isOutcomeUnknown } = await assertRejects(
        () => write(broker.client),
        KafkaError,
      );
      assertEquals(code, "policy_violation", api);
      assertEquals(isOutcomeUnknown, first === "network_exception", `${api} after ${first}`);
    }
  }
});

Deno.test("`KafkaError.isOutcomeUnknown` tells of a send that was stored in part", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t", { partitions: 2, configs: { "max.message.bytes": 200 } });
  const producer = broker.client.producer();
  const large = { value: "x".repeat(300), partition: 0 };

  const errors = await Promise.all([
    assertRejects(() => producer.send("t", [large, { value: "1", partition: 1 }]), KafkaError),
    assertRejects(() => producer.send("t", large), KafkaError),
  ]);
  assertEquals(errors.map(({ isOutcomeUnknown }) => isOutcomeUnknown), [true, false]);
  assertEquals((await readAll(broker.client, "t")).length, 1);
});
