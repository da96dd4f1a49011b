/**
 * The messages that exchanges of the type `x-delayed-message` hold. As in RabbitMQ's plug-in, they
 * are routed when their delay ends, by the bindings of that moment, and they outlive their exchange.
 *
 * They wait in a durable queue that no client sees. Each is the body (message.ts) of an envelope,
 * whose properties are a field table of the exchange that holds it: `vhost` and `name`.
 */
import type { ExchangeDefinition, QueueDefinition } from "./definitions.ts";
import { decodeTable, encodeTable, type FieldTable, NO_FIELDS } from "./fields.ts";
import { MAX_TTL_MS, type Message, withHeaders } from "./message.ts";
import type { Destination, Outcome } from "./queue_port.ts";
import { packMessages, unpackMessages } from "./_queue_sessions.ts";

/** The exchange that holds a message. */
export type Holder = Pick<ExchangeDefinition, "vhost" | "name">;

export interface DelayContext {
  /** Applies the bindings that other brokers have made. */
  refresh(): Promise<void>;
  route(holder: Holder, message: Message): { destinations: Set<Destination>; message: Message };
  now(): number;
}

/** Returns the definition of that queue. */
export function delayQueue(home: number, run: string): QueueDefinition {
  const fixed = { kind: "queue", vhost: "/", name: "(delayed messages)", id: "delayed" } as const;
  return { ...fixed, durable: true, autoDelete: false, owner: "", home, run, arguments: NO_FIELDS };
}

/** Returns the wait that a message asks for. Clients send `x-delay` as a number or as text. */
export function delayOf(message: Message, headers: FieldTable): number {
  const value = headers["x-delay"];
  const delayMs = typeof value === "number" || typeof value === "string" ? Number(value) : 0;
  return delayMs > 0
    ? Math.min(Math.ceil(delayMs), MAX_TTL_MS)
    : Math.max(0, message.dueAt - message.time);
}

/** Returns the destination that holds a message with these headers back. */
export function holdIn(queue: Destination, holder: Holder, headers: FieldTable): Destination {
  const properties = encodeTable({ vhost: holder.vhost, name: holder.name });
  return {
    publish(message, done) {
      const delayMs = delayOf(message, headers);
      // The plug-in negates the header too, so that no later exchange delays the message again.
      const negated = "x-delay" in headers && { "x-delay": -delayMs };
      const body = packMessages([withHeaders(message, { ...negated, BCC: headers.BCC })]);
      const dueAt = message.time + delayMs;
      queue.publish({ ...message, properties, body, dueAt, ttlMs: Infinity }, done);
    },
  };
}

/** Routes the messages whose delay has ended, in the order of the calls. */
export class DueMessages {
  readonly #context: DelayContext;
  /** The refresh that has not begun yet, and the last one. */
  #next: Promise<void> | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(context: DelayContext) {
    this.#context = context;
  }

  #refreshed(): Promise<void> {
    if (this.#next !== undefined) return this.#next;
    const refreshed = this.#next = this.#last.then(() => {
      this.#next = undefined;
      return this.#context.refresh();
    });
    this.#last = refreshed.catch(() => {});
    return refreshed;
  }

  /** `reached` collects the destinations that have it, which a second attempt leaves out. */
  readonly release = async (envelope: Message, reached: Set<Destination>): Promise<Outcome> => {
    await this.#refreshed();
    const time = this.#context.now();
    const due = { ...unpackMessages(envelope.body)[0]!, time, dueAt: time };
    const holder = decodeTable(envelope.properties) as Holder;
    const { destinations, message } = this.#context.route(holder, due);
    const outcomes = await Promise.all(
      [...destinations].filter((one) => !reached.has(one)).map(async (destination) => {
        const outcome = await new Promise<Outcome>((done) => destination.publish(message, done));
        if (outcome !== "failed") reached.add(destination);
        return outcome;
      }),
    );
    return outcomes.includes("failed") ? "failed" : "stored";
  };
}
