import { deathsOf } from "./amqp/dead_letter.ts";
import { type FieldTable, NO_FIELDS } from "./amqp/fields.ts";
import { decodeProperties, type Message, type MessageProperties } from "./amqp/message.ts";

/** The failures that a consumer in the process has reported, and the last one's reason. */
export const RETRIES_HEADER = "x-failure-count";
export const ERROR_HEADER = "x-error";

/** The last death of a dead letter. */
export interface Death {
  /** The queue that it has left. */
  queue: string;
  /** `rejected`, `expired`, `maxlen` or `delivery_limit`. */
  reason: string;
  /** The text of what was given to `fail()`. */
  error: string | undefined;
}

/** A message of a queue. */
export class QueuedMessage {
  /** The exchange that it was published to; empty if it was sent straight to a queue. */
  readonly exchange: string;
  /** Its routing key. */
  readonly routingKey: string;
  /** A copy of its body. */
  readonly body: Uint8Array;
  /** Its properties. */
  readonly properties: MessageProperties;
  /** Its headers, or an empty table. */
  readonly headers: FieldTable;

  /** @internal */
  constructor(message: unknown) {
    const { exchange, routingKey, body, properties } = message as Message;
    this.exchange = exchange;
    this.routingKey = routingKey;
    this.body = new Uint8Array(body);
    this.properties = decodeProperties(properties);
    this.headers = this.properties.headers ?? NO_FIELDS;
  }

  /** The number of this try: 1, and one more after each `fail()`. */
  get attempt(): number {
    const failures = this.headers[RETRIES_HEADER] as number;
    return Number.isSafeInteger(failures) && failures > 0 ? failures + 1 : 1;
  }

  /** Why it is a dead letter, if it is one. */
  get death(): Death | undefined {
    const { queue, reason } = deathsOf(this.headers)[0] ?? {};
    const error = this.headers[ERROR_HEADER];
    if (typeof queue !== "string" || typeof reason !== "string") return undefined;
    return { queue, reason, error: typeof error === "string" ? error : undefined };
  }

  /** Decodes the body as UTF-8. */
  text(): string {
    return new TextDecoder().decode(this.body);
  }
}
