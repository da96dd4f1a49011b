// @ts-nocheck: tests need no type annotations
/**
 * Runs the same random operations on two brokers, and compares all that clients see after each:
 * deliveries with their tags, flags and headers, returns, confirms, errors, and the queues' counts.
 *
 * RabbitMQ's queues run concurrently, so each channel consumes from one queue, and each queue has
 * its own dead-letter queue: the order within every stream is then defined.
 *
 * A third of the episodes use quorum queues, without consumers: RabbitMQ 3.10 lets their deliveries overtake
 * each other, and miscounts their prefetch. Another third change policies. All try declarations that may be refused.
 *
 * Two pairs of features are left out, since RabbitMQ 3.10 only acts on them at the queue's next
 * operation: cancelling a single active consumer, and an expired message that has the top priority.
 *
 * No queue's name is used twice. RabbitMQ 3.10 confirms the deletion of a quorum queue before its process
 * has ended, and closes a connection that declares the same name meanwhile (`cluster_not_formed`).
 */
import { assertEquals } from "@std/assert";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { bytes, seeded, text } from "../_test_helpers.ts";
import type { AmqpClient, Received } from "./client.ts";
import { deathsOf } from "./dead_letter.ts";
import { type FieldTable, fingerprint } from "./fields.ts";
import { decodeProperties } from "./message.ts";
import type { Fields, MethodName } from "./methods.ts";
import { isChannelError } from "./errors.ts";

const QUEUES = ["q0", "q1", "q0.dead", "q1.dead"];
const EXCHANGES = ["direct", "topic", "fanout", "headers"];
const KEYS = ["", "a", "b", "a.b", "a.b.c", "b.a"];
const PATTERNS = [...KEYS, "#", "*", "a.*", "a.#", "#.b.#", "*.*.c"];
const [CONFIRMING, COMMITTING] = [1, 2];
/** The channels that consume, from 3 on, by their queues. The second one is transactional. */
const SOURCES = ["q0", "q0", "q0", "q1", "q1", "q0.dead", "q1.dead"];
const TRANSACTIONAL = 4;
const PROBING = 3 + SOURCES.length;
const ODD_ARGUMENTS = Object.entries({
  "x-max-priority": [3, 256],
  "x-delivery-limit": [1],
  "x-queue-mode": ["lazy", "eager"],
  "x-queue-version": [2, 3],
  "x-message-ttl": [5, 1.5, -1, "5"],
  "x-max-in-memory-length": [0, -1],
  "x-quorum-initial-group-size": [0, 1],
  "x-dead-letter-routing-key": ["k"],
  "x-max-age": ["1h"],
  "x-ha-policy": ["all"],
});
const STEPS_PER_EPISODE = 500;

/** Sends a request about policies to the management API of a client's broker. */
export type Manage = (
  client: AmqpClient,
  method: string,
  name: string,
  body?: object,
) => Promise<void>;

/** An operation, and the channel that it uses. */
type Step = { channel: number; title: string; run(client: AmqpClient): unknown };

function describe(method: Received): string {
  const { channel: _, body, properties, ...fields } = method;
  if (properties === undefined) return fingerprint({ ...fields, multiple: null } as FieldTable);
  const { headers = {}, ...rest } = decodeProperties(properties);
  // RabbitMQ 3.10 has no `x-last-death-*` yet.
  const own = Object.entries(headers).filter(([name]) => !name.startsWith("x-last-death"));
  const deaths = deathsOf(headers).map((death) => ({ ...death, time: null }));
  const all = { ...fields, ...rest, ...Object.fromEntries(own), "x-death": deaths };
  return fingerprint({ ...all, body: text(body) } as FieldTable);
}

/** Runs a step, and returns what follows from it, once that has stopped changing or is `expected`. */
async function observe(client: AmqpClient, step: Step, episode: Episode, expected?: string[]) {
  const { isQuorum, queues } = episode;
  const seen: Received[] = [];
  const errors: string[] = [];
  try {
    const response = await step.run(client);
    seen.push(...client.skipped.splice(0), ...response ? [response as Received] : []);
  } catch (error) {
    // After any other failure, opening the channel fails too, and would hide the reason.
    if (!isChannelError(error)) throw error;
    errors.push(error.code);
    await client.call(step.channel, "channel.open");
    if (step.channel === TRANSACTIONAL) await client.call(step.channel, "tx.select");
  }
  const end = systemClock.monotonic() + 30_000;
  let last: string[] | undefined;
  while (true) {
    for (const queue of queues) {
      client.send(step.channel, "queue.declare", { queue, passive: true });
    }
    const counts: string[] = [];
    seen.push(...client.skipped.splice(0));
    while (counts.length < queues.length) {
      const method = await client.next();
      // RabbitMQ counts a `basic.get` of a quorum queue as a consumer.
      if (method.name !== "queue.declare-ok") seen.push(method);
      else counts.push(describe(isQuorum ? { ...method, consumerCount: 0 } : method));
    }
    // Whether a delivery overtakes the response to its cause is left open.
    const rank = ({ channel, name }: Received) => 2 * channel + Number(name === "basic.deliver");
    // The count in a quorum queue's `basic.get-ok` sometimes includes the message itself.
    const events = seen.toSorted((a, b) => rank(a) - rank(b))
      .map((one) => isQuorum && one.name === "basic.get-ok" ? { ...one, messageCount: 0 } : one);
    const lines = [...errors, ...events.map((one) => `${one.channel} ${describe(one)}`), ...counts];
    const isOver = `${lines}` === `${expected ?? last}` || systemClock.monotonic() > end;
    if (isOver) return { seen, lines };
    if (expected) await sleep(5);
    last = lines;
  }
}

class Episode {
  readonly #random: (below: number) => number;
  readonly #channels = SOURCES.map(() => ({
    consumers: [] as string[],
    unsettled: [] as number[],
    uncommitted: [] as number[],
  }));
  readonly #bindings: [MethodName, object][] = [];
  #count = 0;
  #mayCommit = false;
  #hasPriorities = false;
  #singleActive: string[] = [];

  readonly isQuorum: boolean;
  readonly queues: readonly string[];
  readonly #seed: number;
  readonly #manage: Manage | undefined;

  constructor(seed: number, manage: Manage) {
    this.isQuorum = seed % 3 === 1;
    this.#manage = seed % 3 === 2 ? manage : undefined;
    this.#random = seeded(seed);
    this.#seed = seed;
    this.queues = QUEUES.map((queue) => this.#nameOf(queue));
  }

  #nameOf(queue: string): string {
    return `${this.#seed}-${queue}`;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random(items.length)]!;
  }

  #maybe<Value>(oneIn: number, value: Value): Value | undefined {
    return this.#random(oneIn) === 0 ? value : undefined;
  }

  setUp(): (client: AmqpClient) => Promise<void> {
    const durable = this.#random(2) === 0 || this.isQuorum;
    const alternate = this.#maybe(2, "fanout");
    const queues = this.queues.map((queue) => ({
      queue,
      durable,
      arguments: queue.endsWith("dead") ? {} : {
        "x-max-length": this.#maybe(2, this.#random(12)),
        "x-max-length-bytes": this.#maybe(4, this.#random(100)),
        "x-overflow": this.#maybe(3, this.#pick(["reject-publish", "reject-publish-dlx"])),
        "x-max-priority": this.#maybe(3, 3),
        "x-message-ttl": this.#maybe(8, 0),
        "x-single-active-consumer": this.#maybe(5, true),
        ...this.#random(4) > 0 &&
          { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": `${queue}.dead` },
        ...this.isQuorum && {
          "x-queue-type": "quorum",
          "x-delivery-limit": this.#maybe(2, this.#random(3)),
          "x-overflow": undefined,
          // RabbitMQ reverses the dead letters of one overflow.
          "x-max-length": undefined,
          "x-max-length-bytes": undefined,
          "x-max-priority": undefined,
          "x-message-ttl": undefined,
          "x-single-active-consumer": undefined,
        },
      },
    }));
    // A transaction with a refused message closes its channel.
    this.#mayCommit = queues.every((one) => !one.arguments["x-overflow"]);
    this.#hasPriorities = queues.some((one) => one.arguments["x-max-priority"]);
    this.#singleActive = queues.filter((one) => one.arguments["x-single-active-consumer"])
      .map(({ queue }) => queue);
    return async (client) => {
      await client.call(CONFIRMING, "channel.close");
      for (let channel = 1; channel <= PROBING; channel++) {
        await client.call(channel, "channel.open");
      }
      for (const queue of queues) await client.call(1, "queue.declare", queue);
      for (const type of EXCHANGES) {
        const settings = { "alternate-exchange": type === "direct" ? alternate : undefined };
        await client.call(1, "exchange.declare", { exchange: type, type, arguments: settings });
      }
      await client.call(CONFIRMING, "confirm.select");
      for (const channel of [COMMITTING, TRANSACTIONAL]) await client.call(channel, "tx.select");
    };
  }

  async tearDown(client: AmqpClient): Promise<void> {
    for (let channel = 2; channel <= PROBING; channel++) {
      await client.call(channel, "channel.close");
    }
    for (const queue of this.queues) await client.call(1, "queue.delete", { queue });
    for (const exchange of EXCHANGES) await client.call(1, "exchange.delete", { exchange });
    for (const name of ["p0", "p1"]) await this.#manage?.(client, "DELETE", name);
    client.skipped.length = 0;
  }

  note(seen: readonly Received[]): void {
    for (const method of seen) {
      if (method.name !== "basic.deliver" && method.name !== "basic.get-ok") continue;
      if ("consumerTag" in method && method.consumerTag.startsWith("auto")) continue;
      this.#channels[method.channel - 3]!.unsettled.push(method.deliveryTag);
    }
  }

  #method<Name extends MethodName>(channel: number, name: Name, fields?: Partial<Fields<Name>>) {
    const verb = /ack$|reject/.test(name) ? "send" : "call";
    const title = `${name} ${JSON.stringify(fields)}`;
    return { channel, title, run: (client: AmqpClient) => client[verb](channel, name, fields) };
  }

  #headers(): FieldTable {
    return { x: this.#maybe(2, this.#random(2)), y: this.#maybe(2, this.#pick(["1", 1, true])) };
  }

  #publish(channel: number): Step {
    const exchange = this.#pick(["", "", ...EXCHANGES]);
    const routingKey = exchange === ""
      ? this.#nameOf(this.#pick(["q0", "q0", "q1", "q1", "none"]))
      : this.#pick(KEYS);
    const fields = { exchange, routingKey, mandatory: this.#random(2) === 0 };
    const properties = {
      headers: { ...this.#headers(), CC: this.#maybe(10, [this.#pick(["a", this.#nameOf("q1")])]) },
      priority: this.#maybe(2, this.#random(5)),
      deliveryMode: 1 + this.#random(2),
      expiration: this.#maybe(12, this.#pick([this.#hasPriorities ? "800000" : "0", "900000"])),
    };
    const body = bytes(`${this.#count++}`.padEnd(this.#random(20)));
    const title = `publish ${text(body)} ${JSON.stringify([fields, properties])}`;
    return { channel, title, run: (client) => client.publish(channel, fields, body, properties) };
  }

  #bind(): Step {
    if (this.#random(12) < this.#bindings.length) {
      const [name, fields] = this.#bindings.splice(this.#random(this.#bindings.length), 1)[0]!;
      return this.#method(CONFIRMING, name, fields);
    }
    const source = this.#pick(EXCHANGES);
    const isQueue = this.#random(3) > 0;
    const fields = {
      ...isQueue
        ? { exchange: source, queue: this.#nameOf(this.#pick(["q0", "q1"])) }
        : { source, destination: this.#pick(EXCHANGES) },
      routingKey: this.#pick(PATTERNS),
      arguments: source === "headers"
        ? { "x-match": this.#pick(["all", "any"]), ...this.#headers() }
        : {},
    };
    this.#bindings.push([isQueue ? "queue.unbind" : "exchange.unbind", fields]);
    return this.#method(CONFIRMING, isQueue ? "queue.bind" : "exchange.bind", fields);
  }

  #changePolicy(manage: Manage): Step {
    const name = this.#pick(["p0", "p1"]);
    const definition = {
      "max-length": this.#random(12),
      "max-length-bytes": this.#maybe(3, this.#random(100)),
    };
    const policy = this.#maybe(2, {
      pattern: this.#pick(["-q0$", "-q.$"]),
      priority: Number(name[1]),
      definition,
    });
    const run = (client: AmqpClient) => manage(client, policy ? "PUT" : "DELETE", name, policy);
    return { channel: CONFIRMING, title: `policy ${name} ${JSON.stringify(policy)}`, run };
  }

  #declareOdd(): Step {
    const [name, values] = this.#pick(ODD_ARGUMENTS);
    const table = { "x-queue-type": this.#maybe(2, "quorum"), [name]: this.#pick<unknown>(values) };
    const flags = { durable: this.#random(6) > 0, autoDelete: this.#random(6) === 0 };
    const queue = this.#nameOf(`odd${this.#count++}`);
    const fields = { queue, ...flags, arguments: table as FieldTable };
    const run = async (client: AmqpClient) => {
      await client.call(PROBING, "queue.declare", fields);
      await client.call(PROBING, "queue.delete", { queue });
    };
    return { channel: PROBING, title: `declare ${JSON.stringify(fields)}`, run };
  }

  next(): Step {
    if (this.#random(100) === 0) return this.#declareOdd();
    if (this.#manage && this.#random(50) === 0) return this.#changePolicy(this.#manage);
    const roll = this.#random(100);
    if (roll < 30) return this.#publish(CONFIRMING);
    if (roll < 35 && this.#mayCommit) return this.#publish(COMMITTING);
    if (roll < 37) return this.#method(COMMITTING, this.#pick(["tx.commit", "tx.rollback"]));
    if (roll < 42) return this.#bind();
    if (roll < 43) {
      return this.#method(CONFIRMING, "queue.purge", { queue: this.#pick(this.queues) });
    }
    const index = this.#random(SOURCES.length);
    const queue = this.#nameOf(SOURCES[index]!);
    const [channel, state] = [index + 3, this.#channels[index]!];
    const { consumers, unsettled, uncommitted } = state;
    if (this.isQuorum && !queue.endsWith("dead") && roll < 59) {
      return this.#method(channel, "basic.get", { queue });
    }
    if (roll < 47) return this.#method(channel, "basic.qos", { prefetchCount: this.#random(4) });
    // Among several, the successor of a single active consumer is not defined.
    const isRival = (other: number) =>
      this.#singleActive.includes(queue) ? SOURCES[other] === SOURCES[index] : other === index;
    const rivals = this.#channels.flatMap((one, other) => isRival(other) ? one.consumers : []);
    if (roll < 51 && rivals.length < 2) {
      const noAck = this.#random(8) === 0;
      const consumerTag = `${noAck ? "auto" : "manual"}${this.#count++}`;
      const settings = { "x-priority": this.#maybe(4, this.#random(3) - 1) };
      consumers.push(consumerTag);
      return this.#method(channel, "basic.consume", {
        queue,
        consumerTag,
        noAck,
        arguments: settings,
      });
    }
    if (roll < 57 && consumers.length > 0) {
      if (this.#singleActive.includes(queue)) return this.next();
      const [consumerTag] = consumers.splice(this.#random(consumers.length), 1);
      return this.#method(channel, "basic.cancel", { consumerTag: consumerTag! });
    }
    if (roll < 57) return this.next();
    if (roll < 58) {
      consumers.length = unsettled.length = uncommitted.length = 0;
      const run = (client: AmqpClient) => {
        client.send(channel, "basic.ack", { deliveryTag: 99_999 });
        return client.call(channel, "basic.qos");
      };
      return { channel, title: "acknowledge an unknown tag", run };
    }
    if (uncommitted.length > 0) {
      const isCommit = this.#random(3) > 0;
      state.unsettled = [...unsettled, ...isCommit ? [] : uncommitted].sort((a, b) => a - b);
      uncommitted.length = 0;
      return this.#method(channel, isCommit ? "tx.commit" : "tx.rollback");
    }
    if (roll < 59) {
      unsettled.length = 0;
      return this.#method(channel, "basic.recover", { requeue: true });
    }
    if (roll < 67) return this.#method(channel, "basic.get", { queue });
    if (unsettled.length === 0) return this.next();
    const place = this.#random(unsettled.length);
    const deliveryTag = unsettled[place]!;
    const name = this.#pick(["basic.ack", "basic.ack", "basic.nack", "basic.reject"] as const);
    const multiple = name !== "basic.reject" && this.#random(3) === 0;
    const settled = multiple ? unsettled.splice(0, place + 1) : unsettled.splice(place, 1);
    if (channel === TRANSACTIONAL) uncommitted.push(...settled);
    return this.#method(channel, name, { deliveryTag, multiple, requeue: this.#random(2) === 0 });
  }
}

/**
 * Compares an episode of 500 operations, and returns the number of its deliveries.
 * After a failure the clients and their virtual host are in no state for another episode.
 */
export async function compareEpisode(
  seed: number,
  ours: AmqpClient,
  theirs: AmqpClient,
  manage: Manage,
) {
  const episode = new Episode(seed, manage);
  const setUp = episode.setUp();
  const titles: string[] = [];
  let deliveries = 0;

  const place = () => `seed ${seed}, step ${titles.length}, after\n${titles.slice(-6).join("\n")}`;
  async function on<Result>(client: AmqpClient, run: (client: AmqpClient) => Promise<Result>) {
    try {
      return await run(client);
    } catch (cause) {
      const side = client === ours ? "Our broker" : "RabbitMQ";
      throw new Error(`${side} has failed with "${cause}" at ${place()}`, { cause });
    }
  }

  for (const client of [ours, theirs]) await on(client, setUp);
  while (titles.length < STEPS_PER_EPISODE) {
    const step = episode.next();
    titles.push(`${step.channel}: ${step.title}`);
    const { seen, lines } = await on(ours, (client) => observe(client, step, episode));
    const other = await on(theirs, (client) => observe(client, step, episode, lines));
    assertEquals(lines, other.lines, place());
    episode.note(seen);
    deliveries += seen.filter(({ name }) => /deliver|get-ok/.test(name)).length;
  }
  for (const client of [ours, theirs]) await on(client, () => episode.tearDown(client));
  return deliveries;
}
