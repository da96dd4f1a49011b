/** The expected values are those of RabbitMQ 3.13.7 and 4.2.5. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { connect } from "../_test_helpers.ts";
import { AmqpError, Broker, type FieldTable } from "../mod.ts";

const QUORUM = { "x-queue-type": "quorum" };
const HASH = "x-consistent-hash";

for (
  const [version, expected] of [
    [3, { full: "3.13.7", takesLarge: true, deliveries: 30, order: "01234567" }],
    [4, { full: "4.2.5", takesLarge: false, deliveries: 21, order: "34056127" }],
  ] as const
) {
  ifAllowed.test(`RabbitMQ ${version} has its version, its largest message and its quorum queues`, async () => {
    await using broker = await Broker.start({ port: 0, managementPort: 0, version });
    using client = await connect(broker);
    const headers = { authorization: `Basic ${btoa("guest:guest")}` };
    const overview = await (await fetch(`${broker.managementUrl}/api/overview`, { headers }))
      .json();

    await client.declare("q", QUORUM);
    [0, 0, 0, 5, 9, 6, 5, 4].forEach((priority, i) => client.put("q", `${i}`, { priority }));
    const order = (await client.drain("q")).join("");

    client.put("q", "poison");
    let deliveries = 0;
    for (let got; deliveries < 30 && (got = await client.get("q", false)); deliveries++) {
      client.send(1, "basic.nack", { deliveryTag: got.deliveryTag, requeue: true });
    }

    client.publish(1, { routingKey: "none" }, new Uint8Array(17 * 2 ** 20));
    const takesLarge = await client.count("q").then(() => true, () => false);
    assertEquals({ full: overview.rabbitmq_version, takesLarge, deliveries, order }, {
      ...expected,
    });
  });
}

ifAllowed.test("a consistent-hash exchange spreads keys by weight, and moves only those of a queue that leaves", async () => {
  using folder = temporaryFolder();
  const options = { port: 0, dataDir: folder.path, sync: "never" } as const;
  const spread = async (broker: Broker): Promise<string[][]> => {
    using client = await connect(broker);
    for (let i = 0; i < 600; i++) {
      client.publish(1, { exchange: "e", routingKey: `${i}` }, new TextEncoder().encode(`${i}`));
    }
    return [await client.drain("a"), await client.drain("b"), await client.drain("c")];
  };
  let before: string[][];
  {
    await using broker = await Broker.start(options);
    await broker.amqp.declareExchange("e", HASH);
    for (const [queue, routingKey] of [["a", "1"], ["b", "3"], ["c", "2"]] as const) {
      await broker.amqp.declareQueue(queue);
      await broker.amqp.bind({ source: "e", queue, routingKey });
    }
    before = await spread(broker);
    assertEquals(before.map(({ length }) => Math.round(length / 100)), [1, 3, 2]);
  }

  await using restarted = await Broker.start(options);
  await restarted.amqp.unbind({ source: "e", queue: "c", routingKey: "2" });
  const after = await spread(restarted);
  assertEquals([after.flat().length, after[2]], [600, []]);
  assert([0, 1].every((at) => before[at]!.every((key) => after[at]!.includes(key))));
});

ifAllowed.test("a consistent-hash exchange hashes a header or a property, and refuses what RabbitMQ does", async () => {
  await using broker = await Broker.start({ port: 0 });
  using client = await connect(broker);
  const declare = (name: string, table: FieldTable) =>
    broker.amqp.declareExchange(name, HASH, { arguments: table });
  for (const queue of ["a", "b"]) await client.declare(queue);
  for (
    const [exchange, value] of [["hash-header", "h"], ["hash-property", "message_id"]] as const
  ) {
    await declare(exchange, { [exchange]: value });
    for (const queue of ["a", "b"]) {
      await broker.amqp.bind({
        source: exchange,
        queue,
        routingKey: "1",
      });
    }
    for (let i = 0; i < 80; i++) {
      const id = `${i % 20}`;
      const properties = value === "h" ? { headers: { h: id } } : { messageId: id };
      client.publish(1, { exchange, routingKey: `${i}` }, new TextEncoder().encode(id), properties);
    }
    const [a, b] = [new Set(await client.drain("a")), new Set(await client.drain("b"))];
    assertEquals([a.size + b.size, a.size > 0 && b.size > 0], [20, true], exchange);
  }

  const bind = (routingKey: string) =>
    broker.amqp.bind({ source: "hash-header", queue: "a", routingKey });
  await assertRejects(() => bind("a"), AmqpError, 'must be an integer: <<"a">>');
  await assertRejects(() => bind("0"), AmqpError, "must be greater than 0");
  await assertRejects(
    () => declare("x", { "hash-property": "app_id" }),
    AmqpError,
    "Unsupported property: app_id",
  );
  const both = { "hash-header": "h", "hash-property": "timestamp" };
  await assertRejects(() => declare("x", both), AmqpError, "mutually exclusive");
});
