/** The commands that connect to a running broker. */
import { concat } from "@std/bytes";
import { LineSplitter } from "../../_internal/bytes/line_splitter.ts";
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command, optionsOf, showOnly } from "../../_internal/cli/commands.ts";
import { readSecretFile } from "../../_internal/cli/server_options.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import type { CommandContext, Protocol } from "./_cli_context.ts";
import { LIST_QUEUE } from "./amqp/channel.ts";
import { AmqpClient } from "./amqp/client.ts";
import type { QueueInfo } from "./amqp/core.ts";
import { decodeTable, NO_BYTES } from "./amqp/fields.ts";
import { KafkaClient } from "./client/mod.ts";
import { DEFAULT_USER } from "./options.ts";

const CONNECTION = {
  "--url <url>": "[default: AMQP_URL or amqp://127.0.0.1:5672 for queues and exchanges, " +
    "KAFKA_URL or kafka://127.0.0.1:9092 for topics and groups]",
  "--password-file <file>": `The password of the URL's user, or of ${DEFAULT_USER}.`,
  "--ca <file>": "The authority of the broker's certificate, for amqps: and kafkas:.",
} as const;
const NEWLINE = Uint8Array.of(10);

type Where = Record<"url" | "password-file" | "ca", string | undefined>;

function urlFor(scheme: Protocol, where: Where, context: CommandContext): string {
  const text = where.url ?? (context.env(`${scheme.toUpperCase()}_URL`) ||
    `${scheme}://127.0.0.1:${scheme === "amqp" ? 5672 : 9092}`);
  const url = new RegExp(`^${scheme}s?://`).test(text) && URL.parse(text);
  if (!url) throw new UsageError(`This needs a URL such as ${scheme}://USER:PASSWORD@HOST:PORT.`);
  if (where["password-file"] === undefined) return text;
  url.username ||= DEFAULT_USER;
  url.password = encodeURIComponent(readSecretFile(where["password-file"]));
  return url.href;
}

function readPem(path: string): string {
  return decodeText(Deno.readFileSync(path), path);
}

async function amqp(where: Where, context: CommandContext): Promise<AmqpClient> {
  const caCerts = where.ca === undefined ? undefined : [readPem(where.ca)];
  return await AmqpClient.connect(urlFor("amqp", where, context), caCerts);
}

async function kafka(where: Where, context: CommandContext): Promise<KafkaClient> {
  const tls = where.ca === undefined ? undefined : { caCerts: [readPem(where.ca)] };
  return await KafkaClient.connect(urlFor("kafka", where, context), { tls });
}

/** Yields the lines that each chunk completes, without their line breaks. */
async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array[]> {
  const splitter = new LineSplitter();
  for await (const chunk of input) {
    const lines = splitter.push(chunk).map((line) =>
      line.slice(0, line.at(-1) === 13 ? -1 : undefined)
    );
    if (lines.length > 0) yield lines;
  }
  if (splitter.restBytes > 0) yield [splitter.takeRest()];
}

function needOne(options: Record<string, string | undefined>): void {
  if (Object.values(options).filter((value) => value !== undefined).length === 1) return;
  throw new UsageError(`Give one of ${Object.keys(options).map((n) => `--${n}`).join(", ")}.`);
}

const produce: Command<CommandContext> = command({
  summary: "Send each argument, or else each line of standard input.",
  usage: "[MESSAGE...]",
  words: [0, Infinity],
  options: {
    "--topic <name>": "Send to this topic, which is created if it is missing.",
    "--queue <name>": "Send to this queue, which is created as a durable one if it is missing.",
    "--exchange <name>": "Send to this exchange.",
    "--key <key>": "The key in a topic, or the routing key at an exchange.",
    ...CONNECTION,
  },
  details: "It ends when all is stored.",
  examples: ["--queue jobs 'resize 1.png'", "--topic clicks --key ada /pricing"],
  async run(read, context) {
    const { topic, queue, exchange, key } = read.text;
    needOne({ topic, queue, exchange });
    if (queue && key) throw new UsageError("--key has no effect with --queue.");
    const words = read.words.map((word) => new TextEncoder().encode(word));
    const batches = () => words.length > 0 ? [words] : linesOf(context.input());
    if (topic !== undefined) {
      await using client = await kafka(read.text, context);
      await client.createTopic(topic);
      const producer = client.producer();
      for await (const values of batches()) {
        await producer.send(topic, values.map((value) => ({ key, value })));
      }
      return;
    }
    using client = await amqp(read.text, context);
    if (queue !== undefined) {
      await client.call(1, "queue.declare", { queue, passive: true }).catch(async (error) => {
        if (error.code !== "not_found") throw error;
        await client.call(1, "channel.open");
        await client.call(1, "queue.declare", { queue, durable: true });
      });
    }
    await client.call(1, "confirm.select");
    const route = { exchange: exchange ?? "", routingKey: queue ?? key ?? "", mandatory: true };
    let [sent, confirmed] = [0, 0];
    for await (const bodies of batches()) {
      for (const body of bodies) client.publish(1, route, body, { deliveryMode: 2 });
      for (sent += bodies.length; confirmed < sent;) {
        const method = await client.next();
        if (method.name === "basic.ack") confirmed = method.deliveryTag;
        else if (method.name === "basic.return") throw new Error("No queue takes the message.");
        else if (method.name === "basic.nack") throw new Error("The broker has refused a message.");
        else if (method.name === "connection.blocked") context.error(`Blocked: ${method.reason}`);
      }
    }
    await client.call(0, "connection.close");
  },
});

async function printQueue(client: AmqpClient, queue: string, count: number, out: CommandContext) {
  const stop = () => client[Symbol.dispose]();
  out.signal.addEventListener("abort", stop);
  try {
    const prefetchCount = Math.min(count, 256);
    await client.call(1, "basic.qos", { prefetchCount });
    await client.call(1, "basic.consume", { queue, consumerTag: "cli" });
    for (let left = count; left > 0; left--) {
      const method = client.skipped.shift() ?? await client.next();
      if (method.name !== "basic.deliver") throw new Error(`The queue ${queue} has been deleted.`);
      await out.write(concat([method.body, NEWLINE]));
      // Holding the last acknowledgements back keeps the broker from sending more than are wanted.
      if (left === 1) client.send(1, "basic.cancel", { consumerTag: "cli", noWait: true });
      if (left > prefetchCount || left === 1) {
        client.send(1, "basic.ack", { deliveryTag: method.deliveryTag, multiple: true });
      }
    }
    await client.call(0, "connection.close");
  } catch (error) {
    if (!out.signal.aborted) throw error;
  } finally {
    out.signal.removeEventListener("abort", stop);
  }
}

const consume: Command<CommandContext> = command({
  summary: "Print messages as they come, one a line.",
  options: {
    "--topic <name>": "Read this topic. The records stay in it.",
    "--queue <name>": "Read this queue. The messages that are printed leave it.",
    "--count <number>": "End after so many. [default: go on until Ctrl-C]",
    "--group <id>": "Read a topic as this group, from where it stands. [default: from the start]",
    ...CONNECTION,
  },
  examples: ["--queue jobs --count 1", "--topic clicks --group report --count 1"],
  async run(read, context) {
    const { topic, queue, group } = read.text;
    needOne({ topic, queue });
    let left = readNumber("count", read.text.count, 1) ?? Infinity;
    if (topic === undefined) {
      if (group) throw new UsageError("--group has no effect with --queue.");
      using client = await amqp(read.text, context);
      return await printQueue(client, queue!, left, context);
    }
    await using client = await kafka(read.text, context);
    await client.topics([topic]);
    const groupId = group ?? `cli-${crypto.randomUUID()}`;
    const consumer = client.consumer({ groupId, topics: [topic] });
    const stop = () => void consumer.close().catch(() => {});
    context.signal.addEventListener("abort", stop);
    // A record is committed when the loop asks for the next, so the last one ends it that way too.
    const records = consumer[Symbol.asyncIterator]();
    try {
      for (let next = records.next();;) {
        const { done, value: record } = await next;
        if (done) break;
        await context.write(concat([record.value ?? NO_BYTES, NEWLINE]));
        next = records.next();
        if (--left === 0) break;
      }
    } finally {
      context.signal.removeEventListener("abort", stop);
      await consumer.close();
      if (group === undefined) await client.deleteGroup(groupId).catch(() => {});
    }
  },
});

function listing<Item>(
  summary: string,
  list: (where: Where, context: CommandContext) => Promise<Item[]>,
  columns: Record<string, (item: Item) => string | number>,
): Command<CommandContext> {
  return command({
    summary,
    options: { "--json": "Print all details as JSON.", ...CONNECTION },
    examples: ["--json"],
    async run({ text, flags }, context) {
      const items = await list(text, context);
      const plain = (_: string, value: unknown) => typeof value === "bigint" ? `${value}` : value;
      if (flags.json) return await context.write(`${JSON.stringify(items, plain, 2)}\n`);
      const rows = items.map((item) => Object.values(columns).map((cell) => cell(item)));
      await context.write(`${formatTable([Object.keys(columns), ...rows])}\n`);
    },
  });
}

const CLIENT_COMMANDS: Record<string, Command<CommandContext>> = {
  produce,
  consume,
  topics: listing("List the topics.", async (where, context) => {
    await using client = await kafka(where, context);
    return await client.topics();
  }, {
    TOPIC: ({ name }) => name,
    PARTITIONS: ({ partitions }) => partitions.length,
    RECORDS: ({ partitions }) => partitions.reduce((n, p) => n + p.endOffset - p.startOffset, 0),
  }),
  queues: listing("List the queues of a virtual host.", async (where, context) => {
    using client = await amqp(where, context);
    const { body } = await client.call(1, "basic.get", { queue: LIST_QUEUE, noAck: true });
    await client.call(0, "connection.close");
    return decodeTable(body).queues as QueueInfo[];
  }, {
    QUEUE: ({ name }) => name,
    READY: ({ ready }) => ready,
    UNACKED: ({ unacknowledged }) => unacknowledged,
    PENDING: ({ pending }) => pending,
    CONSUMERS: ({ consumers }) => consumers,
  }),
  groups: listing("List the consumer groups with their lag.", async (where, context) => {
    await using client = await kafka(where, context);
    return await client.groups();
  }, {
    GROUP: ({ groupId }) => groupId,
    STATE: ({ state }) => state,
    MEMBERS: ({ members }) => members.length,
    LAG: ({ lag }) => lag,
  }),
};

/** The commands and options that belong to the other protocol. */
const FOREIGN: Record<Protocol, readonly string[]> = {
  amqp: ["topics", "groups", "topic", "group"],
  kafka: ["queues", "queue", "exchange"],
};

/** Returns the commands of both protocols, or those of one with only its options in their help. */
export function clientCommands(protocol?: Protocol): Record<string, Command<CommandContext>> {
  const isOwn = (name: string) => !protocol || !FOREIGN[protocol].includes(name);
  const own = Object.entries(CLIENT_COMMANDS).filter(([name]) => isOwn(name));
  return Object.fromEntries(own.map(([name, whole]) => [name, {
    ...whole,
    options: showOnly(whole.options!, optionsOf(whole).map(({ name }) => name).filter(isOwn)),
    examples: whole.examples.filter((example) => isOwn(/\w+/.exec(example)![0])),
  }]));
}
