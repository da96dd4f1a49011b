/** The publishing half of a channel: content frames, returns, confirms and uncommitted messages. */
import { Buffer } from "node:buffer";
import { Deque } from "@std/data-structures";
import { copyRange } from "../../../_internal/bytes/byte_writer.ts";
import { microtask } from "../../../_internal/time.ts";
import type { ExchangeDefinition } from "./definitions.ts";
import { type FieldReader, type FieldTable, NO_BYTES, NO_FIELDS } from "./fields.ts";
import type { Link } from "./link.ts";
import {
  changeProperties,
  decodeProperties,
  detached,
  MAX_PROPERTY_BYTES,
  type Message,
  ttlOf,
  weightOf,
} from "./message.ts";
import { type Method, readBodySize } from "./methods.ts";
import type { Destination, Outcome } from "./queue_port.ts";
import { REPLY_QUEUE } from "./_replies.ts";
import { authorize } from "./settings.ts";
import { AmqpError, describe, REPLY_CODES } from "./errors.ts";

interface Publication {
  readonly message: Message;
  readonly headers: FieldTable;
  readonly mandatory: boolean;
  /** As in RabbitMQ, a transaction routes when it publishes, not when it commits. */
  readonly destinations: Set<Destination>;
}

const NO_KEYS: readonly string[] = [];

const heldBy = (one: Publication): number => weightOf(one.message) + 64 * one.destinations.size;

/** Small parts share the buffers of `Buffer`'s pool: one of their own would take several times as long. */
function copyOf({ bytes, at, end }: FieldReader): Uint8Array {
  const copy = Buffer.allocUnsafe(end - at);
  copyRange(bytes, at, end - at, copy, 0);
  return copy;
}

const refuse = (message: string): AmqpError => new AmqpError("precondition_failed", message);

export class Publisher {
  mode: "plain" | "confirm" | "transaction" = "plain";
  /** The address of the channel's consumer of direct replies. */
  replyAddress: string | undefined;
  readonly #link: Link;
  readonly #channel: number;
  /** The message that is coming in. Its body is kept in pieces, since its size is only a claim. */
  #method: Method<"basic.publish"> | undefined;
  #lastExchange: ExchangeDefinition | undefined;
  #properties: Uint8Array | undefined;
  #pieces: Uint8Array[] = [];
  #bodyBytes = 0;
  #missingBytes = 0;
  #incomingWeight = 0;
  #uncommitted: Publication[] = [];
  /** Confirms go out in order, so that one frame can cover many. */
  readonly #unconfirmed = new Deque<{ outcome: Outcome | undefined }>();
  #lastConfirmed = 0;
  #isConfirmDue = false;

  constructor(link: Link, channel: number) {
    this.#link = link;
    this.#channel = channel;
  }

  get isReceiving(): boolean {
    return this.#method !== undefined;
  }

  begin(method: Method<"basic.publish">): void {
    if (method.immediate) throw new AmqpError("not_implemented", "immediate=true");
    authorize(this.#link, "write", "exchange", method.exchange);
    const exchange = this.#link.host.exchange(method.exchange);
    if (exchange !== this.#lastExchange) this.#link.used.add(exchange);
    this.#lastExchange = exchange;
    if (exchange.internal) {
      const message = `cannot publish to internal ${describe("exchange", exchange)}`;
      throw new AmqpError("access_refused", message);
    }
    this.#method = method;
  }

  header(frame: FieldReader): void {
    if (this.#method === undefined || this.#properties !== undefined) {
      throw new AmqpError("unexpected_frame", "a content header follows no basic.publish");
    }
    const size = this.#bodyBytes = this.#missingBytes = readBodySize(frame);
    const { maxMessageBytes } = this.#link.core.limits;
    if (size > maxMessageBytes) {
      throw refuse(`message size ${size} is larger than configured max size ${maxMessageBytes}`);
    }
    if (frame.end - frame.at > MAX_PROPERTY_BYTES) {
      throw refuse(`the properties of a message exceed ${MAX_PROPERTY_BYTES} bytes`);
    }
    this.#properties = copyOf(frame);
    if (size === 0) this.#complete(NO_BYTES);
    else this.#holdIncoming(this.#properties.length);
  }

  body(frame: FieldReader): void {
    const size = frame.end - frame.at;
    if (this.#properties === undefined || size > this.#missingBytes) {
      throw new AmqpError("unexpected_frame", "a body frame exceeds what its header announced");
    }
    if (size === this.#bodyBytes) return this.#complete(copyOf(frame));
    this.#pieces.push(frame.bytes.slice(frame.at, frame.end));
    this.#missingBytes -= size;
    if (this.#missingBytes > 0) return this.#holdIncoming(size + 100);
    const body = new Uint8Array(this.#bodyBytes);
    let filledBytes = 0;
    for (const piece of this.#pieces) {
      body.set(piece, filledBytes);
      filledBytes += piece.length;
    }
    this.#complete(body);
  }

  #hold(bytes: number): void {
    const { usage, core: { limits } } = this.#link;
    if (usage.uncommittedBytes + bytes > limits.maxUncommittedBytes) {
      throw refuse(`uncommitted messages exceed ${limits.maxUncommittedBytes} bytes`);
    }
    usage.uncommittedBytes += bytes;
  }

  #holdIncoming(bytes: number): void {
    this.#hold(bytes);
    this.#incomingWeight += bytes;
  }

  #forgetIncoming(): void {
    this.#method = this.#properties = undefined;
    if (this.#pieces.length > 0) this.#pieces = [];
    this.#link.usage.uncommittedBytes -= this.#incomingWeight;
    this.#incomingWeight = 0;
  }

  #complete(body: Uint8Array): void {
    const { exchange, routingKey, mandatory } = this.#method!;
    let properties = this.#properties!;
    this.#forgetIncoming();
    const decoded = decodeProperties(properties);
    const { headers = NO_FIELDS, priority = 0, userId, replyTo } = decoded;
    const { user, core } = this.#link;
    if (userId !== undefined && userId !== user) {
      throw refuse(`user_id property set to '${userId}' but authenticated user was '${user}'`);
    }
    if (!Array.isArray(headers.CC ?? NO_KEYS) || !Array.isArray(headers.BCC ?? NO_KEYS)) {
      throw refuse("invalid message: the headers CC and BCC must be arrays");
    }
    if (replyTo === REPLY_QUEUE) {
      if (this.replyAddress === undefined) throw refuse("fast reply consumer does not exist");
      properties = changeProperties(properties, { replyTo: this.replyAddress });
    }
    const time = core.clock.now();
    const ttlMs = ttlOf(decoded);
    const message = { exchange, routingKey, properties, body, time, dueAt: 0, ttlMs, priority };
    const destinations = core.route(this.#link.host, message, headers);
    const publication = { message, headers, mandatory, destinations };
    if (this.mode === "transaction") {
      this.#hold(heldBy(publication));
      this.#uncommitted.push({ ...publication, message: detached(message) });
    } else this.#send(publication, this.#expectConfirm());
  }

  #send(publication: Publication, done?: (outcome: Outcome) => void): void {
    const link = this.#link;
    const { message, headers, mandatory, destinations } = publication;
    if (mandatory && link.core.reach(link.host, message, headers, destinations) === 0) {
      const { exchange, routingKey, properties, body } = message;
      const reply = { replyCode: REPLY_CODES.no_route, replyText: "NO_ROUTE" };
      link.out().method(this.#channel, "basic.return", { ...reply, exchange, routingKey });
      link.out().content(this.#channel, properties, body, link.frameMax);
    }
    const weight = weightOf(message) * destinations.size;
    link.stats.published++;
    link.inFlight(weight);
    link.core.send(destinations, message, headers, (outcome) => {
      done?.(outcome);
      link.inFlight(-weight);
    });
  }

  #expectConfirm(): ((outcome: Outcome) => void) | undefined {
    if (this.mode !== "confirm") return undefined;
    const entry: { outcome: Outcome | undefined } = { outcome: undefined };
    this.#unconfirmed.pushBack(entry);
    return (outcome) => {
      entry.outcome = outcome;
      if (this.#isConfirmDue) return;
      this.#isConfirmDue = true;
      microtask(() => this.confirm());
    };
  }

  /** Sends the confirms that are due. */
  confirm(): void {
    this.#isConfirmDue = false;
    for (let outcome; (outcome = this.#unconfirmed.peekFront()?.outcome) !== undefined;) {
      let count = 0;
      for (; this.#unconfirmed.peekFront()?.outcome === outcome; count++) {
        this.#unconfirmed.popFront();
      }
      const name = outcome === "stored" ? "basic.ack" : "basic.nack";
      const fields = {
        deliveryTag: this.#lastConfirmed += count,
        multiple: count > 1,
        requeue: true,
      };
      this.#link.out().method(this.#channel, name, fields);
    }
  }

  async commit(): Promise<void> {
    let isWhole = true;
    for (const publication of this.rollback()) {
      const message = { ...publication.message, time: this.#link.core.clock.now() };
      this.#send({ ...publication, message }, (outcome) => isWhole &&= outcome === "stored");
    }
    await this.#link.stored();
    if (!isWhole) throw refuse("partial tx completion");
  }

  /** Returns the uncommitted messages, and forgets them. */
  rollback(): Publication[] {
    const publications = this.#uncommitted;
    this.#uncommitted = [];
    for (const one of publications) this.#link.usage.uncommittedBytes -= heldBy(one);
    return publications;
  }

  close(): void {
    this.#forgetIncoming();
    this.rollback();
    this.#unconfirmed.clear();
  }
}
