import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { bytes, connect, text } from "../broker/_test_helpers.ts";
import { decodeProperties } from "../broker/_test_internal.ts";
import { AmqpError, Broker } from "../broker/mod.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RaftReplication } from "./mod.ts";

const IDS = [0, 1, 2];

async function startCluster() {
  const folder = temporaryFolder();
  const peers = Object.fromEntries(IDS.map((id) => [id, `127.0.0.1:${freePort()}`]));
  const members = new Map<number, { replication: RaftReplication; broker: Broker }>();
  const cluster = {
    broker: (id: number) => members.get(id)!.broker,
    /** Returns the leader of the only durable queue. */
    leader() {
      const { replication } = [...members.values()][0]!;
      // A follower has the log only once it has applied the first message.
      const log = replication.store.names().find((name) => /^amqp:queue:(?!delayed$)/.test(name));
      return (log === undefined ? undefined : replication.leader(log))!;
    },
    async start(id: number) {
      const path = `${folder.path}/${id}`;
      const replication = await RaftReplication.start({ id, peers, path, secret: "s", tickMs: 30 });
      members.set(id, { replication, broker: await Broker.start({ port: 0, replication }) });
    },
    async stop(id: number) {
      const { broker, replication } = members.get(id)!;
      members.delete(id);
      await broker.close();
      await replication.close();
    },
    async [Symbol.asyncDispose]() {
      await Promise.all([...members.keys()].map(cluster.stop));
      folder[Symbol.dispose]();
    },
  };
  for (const id of IDS) await cluster.start(id);
  return cluster;
}

ifAllowed.test("A consumer and a publisher go on when their queue's leader stops", async () => {
  await using cluster = await startCluster();
  await cluster.broker(0).amqp.declareQueue("q");
  await cluster.broker(1).amqp.publish("q", "first");
  await until(() => cluster.leader() !== undefined);
  const leader = cluster.leader();
  const [one, other] = IDS.filter((id) => id !== leader) as [number, number];
  using consumer = await connect(cluster.broker(one));
  await consumer.call(1, "basic.qos", { prefetchCount: 2 });
  await consumer.call(1, "basic.consume", { queue: "q" });
  const next = async () => {
    const { body, redelivered } = await consumer.expect("basic.deliver");
    return [text(body), redelivered];
  };
  assertEquals(await next(), ["first", false]);
  await cluster.stop(leader);
  await cluster.broker(other).amqp.publish("q", "second");
  assertEquals(await next(), ["first", true]);
  consumer.send(1, "basic.ack", { deliveryTag: 2, multiple: true });
  assertEquals((await next())[0], "second");

  await cluster.broker(other).amqp.declareExchange("while away", "fanout");
  await cluster.start(leader);
  using back = await connect(cluster.broker(leader));
  await back.call(1, "exchange.declare", { exchange: "while away", passive: true });
  await back.call(1, "queue.delete", { queue: "q" });
  await consumer.expect("basic.cancel");
});

ifAllowed.test("A dead member's transient queues can be declared again at once, and policies hold on all", async () => {
  await using cluster = await startCluster();
  using owner = await connect(cluster.broker(0));
  using other = await connect(cluster.broker(1));
  await owner.declare("t", {}, false);
  await owner.call(1, "queue.declare", { queue: "own", exclusive: true });
  await cluster.broker(2).manage("PUT", "policies/%2F/p", {
    pattern: "^t$",
    definition: { "max-length": 1 },
  });
  await cluster.stop(0);
  await other.declare("t", {}, false);
  await other.call(1, "queue.declare", { queue: "own", exclusive: true });
  for (const body of "ab") other.put("t", body);
  assertEquals(await other.drain("t"), ["b"]);
});

ifAllowed.test("Transient queues, direct replies and dead letters work across brokers", async () => {
  await using cluster = await startCluster();
  using owner = await connect(cluster.broker(0));
  using other = await connect(cluster.broker(1));
  const { queue } = await owner.call(1, "queue.declare", { exclusive: true });
  await assertRejects(() => other.get(queue), AmqpError, "RESOURCE_LOCKED");
  await other.call(1, "channel.open");
  await owner.call(1, "basic.consume", { queue, noAck: true });

  const dead = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue };
  await other.declare("expiring", { ...dead, "x-message-ttl": 0 });
  await other.call(1, "basic.consume", { queue: "amq.rabbitmq.reply-to", noAck: true });
  other.put("expiring", "ping", { replyTo: "amq.rabbitmq.reply-to" });
  const { replyTo } = decodeProperties((await owner.expect("basic.deliver")).properties);
  owner.publish(1, { routingKey: replyTo! }, bytes("pong"));
  assertEquals(text((await other.expect("basic.deliver")).body), "pong");

  await cluster.stop(0);
  await cluster.start(0);
  const isGone = () => cluster.broker(2).amqp.publish({ exchange: "", routingKey: queue }, "");
  await until(() => isGone().then((count) => count === 0, () => false));
});
