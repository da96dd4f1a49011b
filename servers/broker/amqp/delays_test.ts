// The right values are from the source of rabbitmq/rabbitmq-delayed-message-exchange.
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { deadline } from "../../../_internal/time.ts";
import { connect, headersOf, startOn, text } from "../_test_helpers.ts";
import { type AmqpHost, Broker } from "../mod.ts";

const LATER = { exchange: "later", routingKey: "k" };
const DELAY = { headers: { "x-delay": 3_000 } };

function declareLater(amqp: AmqpHost, autoDelete = false): Promise<void> {
  const settings = { "x-delayed-type": "direct" };
  return amqp.declareExchange("later", "x-delayed-message", { autoDelete, arguments: settings });
}

async function bind(amqp: AmqpHost, queue: string, routingKey = "k", settings = {}) {
  await amqp.declareQueue(queue, { arguments: settings });
  await amqp.bind({ source: "later", queue, routingKey });
}

async function take(amqp: AmqpHost, queue: string, count = 1): Promise<string[]> {
  using consumer = amqp.consume(queue);
  const bodies: string[] = [];
  const read = async () => {
    for await (const message of consumer) {
      message.ack();
      if (bodies.push(message.text()) === count) break;
    }
  };
  await deadline(read(), 10_000, () => {});
  return bodies;
}

ifAllowed.test("A delayed message goes by the bindings that exist when its delay ends", async () => {
  const clock = new ManualClock();
  await using broker = await Broker.start({ port: 0, clock, vhosts: ["app"] });
  const amqp = broker.vhost("app");
  await declareLater(amqp, true);
  await amqp.publish(LATER, "before the binding", DELAY);
  await bind(amqp, "q");
  assertEquals(await amqp.publish(LATER, "before the deletion", DELAY), 1);
  await amqp.publish(LATER, "by the option", { delayMs: 3_000 });
  await amqp.deleteQueue("q");
  await declareLater(amqp, true);
  await bind(amqp, "unbound");
  await amqp.publish(LATER, "last", DELAY);
  await bind(amqp, "q");
  await amqp.unbind({ source: "later", queue: "unbound", routingKey: "k" });
  await clock.advance(2_999);
  assertEquals(await amqp.peek("q"), []);
  await clock.advance(1);
  const all = ["before the binding", "before the deletion", "by the option", "last"];
  assertEquals(await take(amqp, "q", 4), all);
  assertEquals(await amqp.peek("unbound"), []);
});

ifAllowed.test("A delayed message keeps its exchange and its BCC, and its header is negated", async () => {
  const clock = new ManualClock();
  await using broker = await Broker.start({ port: 0, clock });
  const { amqp } = broker;
  using client = await connect(broker);
  await declareLater(amqp);
  await amqp.bind({ source: "amq.fanout", exchange: "later" });
  await amqp.publish({ exchange: "amq.fanout" }, "m", { headers: { "x-delay": 50, BCC: ["b"] } });
  await bind(amqp, "q", "b");
  await bind(amqp, "witness", "b");
  await clock.advance(50);
  assertEquals(await take(amqp, "witness"), ["m"]);
  const got = (await client.get("q"))!;
  assertEquals([text(got.body), got.exchange], ["m", "amq.fanout"]);
  assertEquals({ ...headersOf(got) }, { "x-delay": -50 });
});

ifAllowed.test("A confirmed delayed message survives a crash, and a full queue takes it", async () => {
  const [disk, clock] = [new MemoryFileSystem(), new ManualClock()];
  await using first = await startOn(disk, { clock });
  await declareLater(first.broker.amqp);
  await first.broker.amqp.publish(LATER, "kept", DELAY);
  const later = new ManualClock();
  await using second = await startOn(disk.crash(() => 0), { clock: later });
  const { amqp } = second.broker;
  await bind(amqp, "q", "k", { "x-max-length": 1, "x-overflow": "reject-publish" });
  await bind(amqp, "witness");
  await amqp.publish("q", "first");
  await later.advance(3_000);
  assertEquals(await take(amqp, "witness"), ["kept"]);
  assertEquals(await take(amqp, "q", 2), ["first", "kept"]);
});
