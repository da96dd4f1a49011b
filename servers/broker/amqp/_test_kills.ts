/** Publishes and consumes while brokers are killed, and checks that nothing confirmed is lost. */
import { assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { bytes, seeded, text } from "../_test_helpers.ts";
import { LIST_QUEUE } from "./channel.ts";
import { AmqpClient } from "./client.ts";
import type { QueueInfo } from "./core.ts";
import { decodeTable } from "./fields.ts";
import { AmqpError } from "./errors.ts";

const WINDOW = 50;
const SLACK = 2_000;

/** `killOne` also starts the broker again. Returns the number of confirmed messages. */
export async function surviveKills(
  urls: readonly string[],
  kills: number,
  seed: number,
  killOne: (random: (below: number) => number) => Promise<void>,
): Promise<number> {
  const random = seeded(seed);
  const clients = new Set<AmqpClient>();
  let isOver = false;
  /** Runs a session on any broker, and another one whenever it is cut off. */
  const persist = async (session: (client: AmqpClient) => Promise<void>) => {
    while (!isOver) {
      const client = await AmqpClient.connect(urls[random(urls.length)]!).catch(() => sleep(20));
      if (!client) continue;
      clients.add(client);
      try {
        if (!isOver) return await session(client);
      } catch (error) {
        if (!(error instanceof AmqpError) || error.code === "not_found") throw error;
      } finally {
        clients.delete(client);
        client[Symbol.dispose]();
      }
    }
  };
  const consume = (queue: string, take: (id: number) => void) =>
    persist(async (client) => {
      await client.call(1, "basic.qos", { prefetchCount: 500 });
      await client.call(1, "basic.consume", { queue });
      while (true) {
        const method = await client.next();
        if (method.name !== "basic.deliver") throw new Error(`Unexpected ${method.name}`);
        take(parseInt(text(method.body)));
        client.send(1, "basic.ack", { deliveryTag: method.deliveryTag });
      }
    });

  await persist(async (client) => {
    for (const queue of ["worked", "kept"]) {
      await client.call(1, "queue.declare", { queue, durable: true });
      await client.call(1, "queue.bind", { queue, exchange: "amq.fanout" });
    }
  });
  const confirmed: number[] = [];
  const [worked, kept] = [new Set<number>(), new Set<number>()];
  let [nextId, goal, isPublishing] = [0, 0, true];
  const loops = [
    persist(async (client) => {
      await client.call(1, "confirm.select");
      const firstId = nextId;
      for (let answered = 0; isPublishing;) {
        // While a member restarts, the load on the others shows nothing new.
        await until(() => confirmed.length < goal + SLACK || !isPublishing || isOver);
        while (nextId - firstId - answered < WINDOW) {
          const body = bytes(`${nextId++}`.padEnd(random(40)));
          client.publish(1, { exchange: "amq.fanout" }, body, { deliveryMode: 2 });
        }
        const method = await client.next();
        if (!("deliveryTag" in method)) continue;
        for (; answered < method.deliveryTag; answered++) {
          if (method.name === "basic.ack") confirmed.push(firstId + answered);
        }
      }
    }),
    consume("worked", (id) => worked.add(id)),
  ];
  const run = async () => {
    for (let kill = 0; kill <= kills && !isOver; kill++) {
      goal = confirmed.length + 1 + random(200);
      await until(() => confirmed.length >= goal || isOver);
      if (kill < kills) await killOne(random);
    }
    isPublishing = false;
    await loops[0];
    loops.push(consume("kept", (id) => kept.add(id)));
    // A message that is lost ends this wait too: the queues are then empty without it.
    await persist(async (client) => {
      const isEmpty = async () => {
        const { body } = await client.call(1, "basic.get", { queue: LIST_QUEUE });
        const queues = decodeTable(body).queues as QueueInfo[];
        return queues.filter((one) => one.ready + one.unacknowledged + one.pending === 0).length >
          1;
      };
      await until(isEmpty);
    });
  };
  try {
    await Promise.race([run(), Promise.all(loops)]);
  } finally {
    isOver = true;
    for (const client of clients) client[Symbol.dispose]();
    await Promise.all(loops);
  }
  assertEquals(confirmed.filter((id) => !worked.has(id)), [], "lost from the consumed queue");
  const isConfirmed = new Set(confirmed);
  const order = [...kept].filter((id) => isConfirmed.has(id));
  assertEquals(
    confirmed.find((id, index) => order[index] !== id),
    undefined,
    "lost or out of order",
  );
  return confirmed.length;
}
