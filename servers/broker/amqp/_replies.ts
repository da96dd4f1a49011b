/** Direct reply-to: a response goes straight to the channel that asked, through no queue. */
import type { Replication } from "../log/mod.ts";
import { PATIENCE_MS, Service } from "./_calls.ts";
import type { Message } from "./message.ts";
import type { Destination, Outcome } from "./queue_port.ts";
import { packMessages, unpackMessages } from "./_queue_sessions.ts";

export const REPLY_QUEUE = "amq.rabbitmq.reply-to";

/** Without a message, it asks whether the address exists. */
type Request = { address: string; message: Uint8Array | undefined };

export class Replies {
  readonly #replication: Replication;
  readonly #service: Service<Request, boolean>;
  readonly #receivers = new Map<string, (message: Message) => void>();

  constructor(replication: Replication) {
    this.#replication = replication;
    this.#service = new Service<Request, boolean>(replication, "amqp-reply")
      .handle(({ address, message }) => this.#hand(address, message && unpackMessages(message)[0]));
  }

  #hand(address: string, message: Message | undefined): boolean {
    if (message) this.#receivers.get(address)?.(message);
    return this.#receivers.has(address);
  }

  /** Returns a new address, which nobody can guess. */
  open(receive: (message: Message) => void): string {
    const address = `${REPLY_QUEUE}.${this.#replication.self}.${crypto.randomUUID()}`;
    this.#receivers.set(address, receive);
    return address;
  }

  close(address: string): void {
    this.#receivers.delete(address);
  }

  /** Sends a message, or none, and tells whether the address exists. */
  send(address: string, message?: Message): Promise<boolean> {
    const { self, members } = this.#replication;
    const broker = parseInt(address.slice(REPLY_QUEUE.length + 1));
    if (broker === self || !members.includes(broker)) {
      return Promise.resolve(this.#hand(address, message));
    }
    const request = { address, message: message && packMessages([message]) };
    return this.#service.call(broker, request, PATIENCE_MS).catch(() => false);
  }

  /** A response is delivered at most once, so it is confirmed whatever becomes of it. */
  destination(address: string): Destination {
    const publish = (message: Message, done: (outcome: Outcome) => void) =>
      void this.send(address, message).then(() => done("stored"));
    return { publish };
  }
}
