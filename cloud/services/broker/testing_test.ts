import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { codecs } from "../../../kv/mod.ts";
import { KafkaClient, KafkaError } from "../../../servers/broker/client/mod.ts";
import { startBroker } from "../../testing/mod.ts";

const TEXT = { value: codecs.json };

async function valuesIn(client: KafkaClient, topic: string): Promise<string[]> {
  const { records } = await client.read({ topic, partition: 0, offset: 0 });
  return records.map(({ value }) => codecs.json.decode(value!));
}

ifAllowed.test("The broker's `reset()` gives no producer id twice, and producers outlive it (e2e)", async (t) => {
  await using origin = await startBroker();
  await using seeder = await KafkaClient.connect(origin.env.KAFKA_URL!);
  for (const topic of ["t", "tx", "seeded"]) await seeder.createTopic(topic);
  await seeder.producer(TEXT).send("seeded", { value: "seed" });
  await using member = seeder.consumer({ groupId: "g", topics: ["seeded"] });
  await member.poll();
  await member.commit();
  await using server = await origin.fork();
  await using client = await KafkaClient.connect(server.env.KAFKA_URL!);

  await t.step("an idempotent producer beside a new one", async () => {
    const [a, b] = [client.producer(TEXT), client.producer(TEXT)];
    await a.send("t", { value: "before" });
    await server.reset();
    await b.send("t", { value: "b1" });
    await b.send("t", { value: "b2" });
    await a.send("t", { value: "a" });
    assertEquals(await valuesIn(client, "t"), ["b1", "b2", "a"]);
  });

  await t.step("a transactional id, whose next epoch fences its holder", async () => {
    const options = { ...TEXT, transactionalId: "x" };
    const [old, young] = [client.producer(options), client.producer(options)];
    await old.transaction(() => old.send("tx", { value: "gone" }));
    await server.reset();
    await old.transaction(() => old.send("tx", { value: "gone too" }));
    await server.reset();
    await young.transaction(() => young.send("tx", { value: "young" }));
    await assertRejects(() => old.transaction(() => old.send("tx", { value: "old" })), KafkaError);
    assertEquals(await valuesIn(client, "tx"), ["young"]);
  });

  await t.step("a group, whose members stay with the origin", async () => {
    const groups = await client.groups();
    assertEquals(groups.map(({ members }) => members.length), [0]);
  });
});
