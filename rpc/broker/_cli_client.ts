/** The commands that connect to a running broker. */
import { concat } from "@std/bytes";
import {
  printable,
  readArguments,
  readNumber,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import type { Command, CommandContext } from "./_cli_context.ts";
import { LIST_QUEUE } from "./amqp/_channel.ts";
import { AmqpClient } from "./amqp/_client.ts";
import type { QueueInfo } from "./amqp/_core.ts";
import { decodeTable, NO_BYTES } from "./amqp/_fields.ts";
import { KafkaClient } from "./client/mod.ts";

const CONNECTION = ["url", "ca"] as const;
const CONNECTION_HELP =
  `  --url URL        Default: AMQP_URL or amqp://127.0.0.1:5672 for queues and exchanges,
                   KAFKA_URL or kafka://127.0.0.1:9092 for topics and groups.
  --ca FILE        The authority of the broker's certificate, for amqps: and kafkas:.`;
const NEWLINE = Uint8Array.of(10);

type Where = Record<typeof CONNECTION[number], string | undefined>;

function urlFor(scheme: "amqp" | "kafka", { url }: Where, context: CommandContext): string {
  url ??= context.env(`${scheme.toUpperCase()}_URL`) ||
    `${scheme}://127.0.0.1:${scheme === "amqp" ? 5672 : 9092}`;
  if (URL.canParse(url) && new RegExp(`^${scheme}s?://`).test(url)) return url;
  throw new UsageError(`This needs a URL such as ${scheme}://USER:PASSWORD@HOST:PORT.`);
}

async function amqp(where: Where, context: CommandContext): Promise<AmqpClient> {
  const caCerts = where.ca === undefined ? undefined : [await Deno.readTextFile(where.ca)];
  return await AmqpClient.connect(urlFor("amqp", where, context), caCerts);
}

async function kafka(where: Where, context: CommandContext): Promise<KafkaClient> {
  const tls = where.ca === undefined ? undefined : { caCerts: [await Deno.readTextFile(where.ca)] };
  return await KafkaClient.connect(urlFor("kafka", where, context), { tls });
}

/** Yields the lines that each chunk completes, without their line breaks. */
async function* linesOf(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array[]> {
  let pieces: Uint8Array[] = [];
  for await (const chunk of input) {
    const lines: Uint8Array[] = [];
    let start = 0;
    for (let end; (end = chunk.indexOf(10, start)) >= 0; start = end + 1, pieces = []) {
      const line = concat([...pieces, chunk.subarray(start, end)]);
      lines.push(line.at(-1) === 13 ? line.subarray(0, -1) : line);
    }
    if (start < chunk.length) pieces.push(chunk.slice(start));
    if (lines.length > 0) yield lines;
  }
  if (pieces.length > 0) yield [concat(pieces)];
}

function needOne(options: Record<string, string | undefined>): void {
  if (Object.values(options).filter((value) => value !== undefined).length === 1) return;
  throw new UsageError(`Give one of ${Object.keys(options).map((n) => `--${n}`).join(", ")}.`);
}

const produce: Command = {
  summary: "Send each argument, or else each line of standard input.",
  help: `(--topic NAME | --queue NAME | --exchange NAME) [MESSAGE…]

  --key KEY        The key in a topic, or the routing key at an exchange.
${CONNECTION_HELP}

A topic or a durable queue is created if it is missing. It ends when all is stored.`,
  async run(args, context) {
    const read = readArguments(args, {
      text: ["topic", "queue", "exchange", "key", ...CONNECTION],
    });
    if (typeof read === "string") return read;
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
};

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

const consume: Command = {
  summary: "Print the messages of a topic or a queue, one a line.",
  help: `(--topic NAME | --queue NAME) [options]

  --count N        End after so many. Default: go on until Ctrl-C.
  --group ID       Read a topic as this group, from where it stands. Default: from the start.
${CONNECTION_HELP}

Messages that are printed leave a queue; records stay in a topic.`,
  async run(args, context) {
    const text = ["topic", "queue", "count", "group", ...CONNECTION] as const;
    const read = readArguments(args, { text, words: [0, 0] });
    if (typeof read === "string") return read;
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
};

function listing<Item>(
  summary: string,
  list: (where: Where, context: CommandContext) => Promise<Item[]>,
  columns: Record<string, (item: Item) => string | number>,
): Command {
  return {
    summary,
    help: `[options]\n\n  --json           Print all details as JSON.\n${CONNECTION_HELP}`,
    async run(args, context) {
      const read = readArguments(args, { text: CONNECTION, flags: ["json"], words: [0, 0] });
      if (typeof read === "string") return read;
      const items = await list(read.text, context);
      const plain = (_: string, value: unknown) => typeof value === "bigint" ? `${value}` : value;
      if (read.flags.json) return await context.write(`${JSON.stringify(items, plain, 2)}\n`);
      const cells = Object.entries(columns).map(([title, of]) => {
        const column = [title, ...items.map((item) => printable(String(of(item))))];
        const width = column.reduce((most, { length }) => Math.max(most, length), 0);
        return column.map((cell) => cell.padEnd(width));
      });
      const rows = cells[0]!.map((_, row) => cells.map((column) => column[row]).join("  "));
      await context.write(rows.map((row) => `${row.trimEnd()}\n`).join(""));
    },
  };
}

export const CLIENT_COMMANDS: Record<string, Command> = {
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
