// @ts-nocheck: tests need no type annotations
/** AMQP's queues, exchanges and settings for `lifeContract()`, on one broker or several. */
import { Members } from "../../../_internal/testing/life/members.ts";
import { encodeBatch } from "../log/record_batch.ts";
import { Broker } from "../mod.ts";

export const TTL_MS = 3_600_000;
const QUEUES = {
  plain: {},
  quorum: { "x-queue-type": "quorum" },
  expiring: { "x-message-ttl": TTL_MS },
};
/** The type of messages that the model leaves out. */
const FILLER = "filler";
const TOPOLOGY_LOG = "amqp:topology";
const BYTES_TO_TRIM = 5 * 2 ** 20;
const RECORDS_TO_COMPACT = 4_200;

/** Returns the bodies in a queue. It acknowledges `unwanted`, and the others go back. */
async function scan(amqp, queue, unwanted) {
  const messageId = crypto.randomUUID();
  await amqp.publish(queue, "", { type: FILLER, messageId });

  // After a change of leader, a message may be there twice.
  const bodies = new Set();
  for await (const message of amqp.consume(queue, { prefetch: 10_000 })) {
    const isFiller = message.properties.type === FILLER;
    if (!isFiller) bodies.add(message.text());
    if (isFiller || message.text() === unwanted) message.ack();
    if (message.properties.messageId === messageId) break;
  }
  return [...bodies];
}

/** Makes an operation on a queue. If the queue is missing, it is declared instead. */
function onQueue(operation) {
  return (brokers, life) => {
    const { queues } = life.model;
    const name = life.random.pick(Object.keys(QUEUES));
    life.note(`  on ${name}`);
    if (queues.has(name)) return brokers.run(({ amqp }) => operation(amqp, life, queues.get(name)));

    queues.set(name, { name, messages: [], sources: new Set() });
    const options = { arguments: { ...QUEUES[name], "x-delivery-limit": 1_000_000 } };
    return brokers.run(({ amqp }) => amqp.declareQueue(name, options));
  };
}

function publish(amqp, life, { name, messages, sources }) {
  const { random, clock } = life;
  const body = life.text(random.pick([8, 8, 300]));
  const ttlMs = random.chance(0.3) ? 1 + random.below(TTL_MS) : undefined;
  const lifetimeMs = ttlMs ?? QUEUES[name]["x-message-ttl"] ?? Infinity;
  messages.push({ body, expiresMs: clock.now() + lifetimeMs });

  const target = { exchange: random.pick(["", ...sources]), routingKey: name };
  return amqp.publish(target, body, { expiration: ttlMs?.toString() });
}

/** The methods of AMQP that write, and a setting of the management API. */
const OPERATIONS = {
  "basic.publish": onQueue(publish),
  "basic.ack": onQueue(async (amqp, { random }, { name, messages }) => {
    const [message] = messages.splice(random.chance(0.7) ? 0 : random.below(messages.length), 1);
    // An acknowledgement is durable once a later message is, such as that of the next scan.
    while ((await scan(amqp, name, message?.body)).includes(message?.body));
  }),
  "queue.purge": onQueue(async (amqp, _, queue) => {
    queue.messages = [];
    await amqp.purge(queue.name);
  }),
  "queue.delete": onQueue((amqp, { model }, { name }) => {
    model.queues.delete(name);
    return amqp.deleteQueue(name);
  }),
  "queue.bind and unbind": onQueue((amqp, { model, random }, { name, sources }) => {
    const source = random.pick(["amq.direct", ...model.exchanges]);
    const binding = { source, queue: name, routingKey: name };
    if (sources.delete(source)) return amqp.unbind(binding);

    sources.add(source);
    return amqp.bind(binding);
  }),
  "exchange.declare and delete"(brokers, { model, random }) {
    const name = `x${random.below(3)}`;
    if (!model.exchanges.delete(name)) {
      model.exchanges.add(name);
      return brokers.run(({ amqp }) => amqp.declareExchange(name, "direct"));
    }

    for (const { sources } of model.queues.values()) sources.delete(name);
    return brokers.run(({ amqp }) => amqp.deleteExchange(name));
  },
  "policy"(brokers, { model, random }) {
    const name = `p${random.below(3)}`;
    const path = `policies/%2F/${name}`;
    if (model.policies.delete(name)) {
      return brokers.run(({ broker }) => broker.manage("DELETE", path));
    }

    model.policies.add(name);
    const policy = { pattern: "^none$", definition: { "max-length": 1 } };
    return brokers.run(({ broker }) => broker.manage("PUT", path, policy));
  },
  /** Repeats the last edit so often that the next change compacts the topology. */
  async "many edits"(brokers, life) {
    const log = brokers.all.map(({ replication }) => replication.writable(TOPOLOGY_LOG))
      .find(Boolean);
    if (log === undefined || log.endOffset === 0) return;
    if (log.startOffset > 0 && life.random.chance(0.8)) return;

    const [{ key, value }] = log.records(log.endOffset - 1, log.endOffset);
    const records = Array(RECORDS_TO_COMPACT).fill({ key, value });
    log.appendBatch(encodeBatch(records, { now: life.clock.now(), compression: "gzip" }));
    await log.flush().catch((error) => error.code === "not_leader" || Promise.reject(error));
  },
};

/** Lets enough bytes pass through an empty queue for its log to be trimmed, up to a message. */
export const flood = onQueue(async (amqp, life, queue) => {
  if (queue.messages.length > 0) return;
  await amqp.publish(queue.name, new Uint8Array(BYTES_TO_TRIM), { type: FILLER });
  await publish(amqp, life, queue);
  await scan(amqp, queue.name);
});

async function list({ broker, amqp }) {
  // A change that does nothing still brings this broker's topology up to date.
  await amqp.deleteExchange("none");
  const { queues, exchanges, bindings, policies } = await broker.manage("GET", "definitions");

  const listing = new Map();
  for (const { name } of exchanges) listing.set(name, "an exchange");
  for (const { name } of policies) listing.set(name, "a policy");
  for (const { source, destination } of bindings) listing.set(`${source}>${destination}`, "bound");
  for (const { name } of queues) listing.set(name, (await scan(amqp, name)).join());
  return listing;
}

function expected({ queues, exchanges, policies }, { clock }) {
  const listing = new Map();
  for (const name of exchanges) listing.set(name, "an exchange");
  for (const name of policies) listing.set(name, "a policy");
  for (const { name, messages, sources } of queues.values()) {
    for (const source of sources) listing.set(`${source}>${name}`, "bound");
    const live = messages.filter(({ expiresMs }) => expiresMs > clock.now());
    listing.set(name, live.map(({ body }) => body).join());
  }
  return listing;
}

/** `replicate(life, index)` opens a broker's logs, as a `Replication` with `close()`. */
export function amqpLife(count, replicate) {
  const launch = async (life, index) => {
    const replication = await replicate(life, index);
    const broker = await Broker.start({ port: 0, replication, clock: life.clock });
    const close = () => broker.close().finally(() => replication.close());
    return { replication, broker, amqp: broker.amqp, finished: replication.finished, close };
  };

  return {
    jumpMs: TTL_MS / 5,
    begin: () => ({ queues: new Map(), exchanges: new Set(), policies: new Set() }),
    open: (life) => Members.open(count, (index) => launch(life, index)),
    operations: OPERATIONS,
    weights: { "basic.publish": 12, "basic.ack": 5, "queue.bind and unbind": 2 },
    list(brokers, life) {
      const { store } = brokers.all[0].replication;
      for (const name of store.names().filter((name) => store.log(name).startOffset > 0)) {
        life.count(name === TOPOLOGY_LOG ? "compacted topology" : "trimmed queue");
      }
      return brokers.run(list);
    },
    expected,
    work: { "compacted topology": "counted" },
    rounds: 18,
    steady: {
      async "queues that come and go"(brokers, life) {
        const { amqp } = brokers.all[0];
        await amqp.deleteExchange("none");
        await amqp.deleteQueue("plain");
        await amqp.declareQueue("plain");
        await amqp.publish("plain", life.text(20_000));
      },
    },
  };
}

/** A steady workload that reaches the size at which a queue's log is trimmed. */
export async function consumeMegabyte(brokers) {
  const { amqp } = brokers.all[0];
  await amqp.declareQueue("plain");
  await amqp.publish("plain", new Uint8Array(2 ** 20), { type: FILLER });
  await scan(amqp, "plain");
}
