/** Applies `_link_ports.ts` to the messages of one client (PostgreSQL's manual, "Message Formats"). */
import { Buffer } from "node:buffer";
import {
  encodeMessage,
  HEADER_BYTES,
  joinMessages,
  MessageReader,
  stringAt,
  typeOf,
} from "../services/postgres/internal.ts";
import { confineLinks, confineParameter, type LinkRules, mentionsLinks } from "./_link_ports.ts";

/** The length of a parameter that is NULL. */
const NULL_LENGTH = -1;

/** Returns a Bind message with its values changed. One that is malformed is for the server to refuse. */
function mapParameters(bind: Buffer, change: (value: string) => string): Buffer {
  const endOfString = (start: number) => bind.indexOf(0, start) + 1;
  try {
    const formats = endOfString(endOfString(HEADER_BYTES));
    let at = formats + 2 + 2 * bind.readUInt16BE(formats) + 2;
    let body = bind.toString("latin1", HEADER_BYTES, at);

    for (let count = bind.readUInt16BE(at - 2); count > 0; count--) {
      const length = bind.readInt32BE(at);
      const end = at + 4 + Math.max(length, 0);
      if (length < NULL_LENGTH || end > bind.length) return bind;

      const value = change(bind.toString("latin1", at + 4, end));
      const header = Buffer.alloc(4);
      header.writeInt32BE(length === NULL_LENGTH ? length : value.length);
      body += header.toString("latin1") + value;
      at = end;
    }
    return encodeMessage("B", body + bind.toString("latin1", at));
  } catch (error) {
    if (error instanceof RangeError) return bind;
    throw error;
  }
}

export class LinkFilter {
  readonly #rules: LinkRules;
  readonly #onLink: () => void;
  readonly #reader = new MessageReader();
  /** The names of the prepared statements that mention links. */
  readonly #statements = new Set<string>();
  /** The messages up to the startup message have no type. */
  #hasStarted: boolean;

  /** @param onLink Hears of each statement that mentions links. */
  constructor(rules: LinkRules, hasStarted: boolean, onLink: () => void = () => {}) {
    this.#rules = rules;
    this.#hasStarted = hasStarted;
    this.#onLink = onLink;
  }

  /**
   * Takes a chunk that nobody writes to again, and returns the messages that it completes.
   *
   * @throws {RangeError} For a message with an impossible length.
   */
  take(chunk: Buffer): Buffer {
    this.#reader.feed(chunk);
    const messages: Buffer[] = [];
    for (;;) {
      const message = this.#reader.next(this.#hasStarted);
      if (message === undefined) return joinMessages(messages);

      messages.push(this.#hasStarted ? this.#confine(message) : message);
      // A request for encryption has only its length and its code.
      this.#hasStarted ||= message.length > 8;
    }
  }

  #confine(message: Buffer): Buffer {
    const type = typeOf(message);
    if (type === "B" && this.#statements.size > 0) {
      const name = stringAt(message, message.indexOf(0, HEADER_BYTES) + 1);
      if (!this.#statements.has(name)) return message;
      return mapParameters(message, (value) => confineParameter(value, this.#rules));
    }
    if (type !== "Q" && type !== "P") return message;

    const name = type === "P" ? stringAt(message, HEADER_BYTES) : undefined;
    const start = HEADER_BYTES + (name === undefined ? 0 : name.length + 1);
    const sql = stringAt(message, start);
    if (!mentionsLinks(sql)) {
      if (name !== undefined) this.#statements.delete(name);
      return message;
    }

    if (name !== undefined) this.#statements.add(name);
    this.#onLink();
    const before = message.toString("latin1", HEADER_BYTES, start);
    const after = message.toString("latin1", start + sql.length);
    return encodeMessage(type, before + confineLinks(sql, this.#rules) + after);
  }
}
