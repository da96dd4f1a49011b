/** The stack's own sessions in any database of its SQL engine. They need no port and no password. */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { fromNodeSocket } from "../../../_internal/net/byte_stream.ts";
import type { Engine } from "../../../servers/postgres/mod.ts";
import {
  PostgresConnection,
  type ServerFields,
  type ServerSocket,
  TypeRegistry,
} from "../../../orm/postgres/mod.ts";
import { MessageReader, typeOf } from "./_messages.ts";

/** Leaves every value as the server's text. A plain registry parses only these types. */
const AS_TEXT = new TypeRegistry({ plain: true });
for (const oid of [16, 17, 20, 21, 23, 26, 700, 701]) AS_TEXT.register(oid, { parse: String });

/** The client holds all rows of a request on the stack's heap, where they take several times their size. */
const MAX_RESPONSE_BYTES = Math.floor(heapLimitBytes() / 32);

/** A socket that passes on at most `maxRows` rows of each result, and fails if those are too large. */
class BoundedSocket implements ServerSocket {
  readonly #messages = new MessageReader();
  #unread: Uint8Array = new Uint8Array();
  #rows = 0;
  #responseBytes = 0;

  constructor(readonly inner: ServerSocket, readonly maxRows: () => number) {}

  async read(into: Uint8Array): Promise<number | null> {
    while (this.#unread.length === 0) {
      const count = await this.inner.read(into);
      if (count === null) return null;
      this.#messages.feed(Buffer.from(into.subarray(0, count)));
      const kept = [];
      for (let message; (message = this.#messages.next(true));) {
        if (this.#keeps(message)) kept.push(message);
      }
      this.#unread = Buffer.concat(kept);
    }
    const part = this.#unread.subarray(0, into.length);
    into.set(part);
    this.#unread = this.#unread.subarray(part.length);
    return part.length;
  }

  write(bytes: Uint8Array): Promise<number> {
    return this.inner.write(bytes);
  }

  close(): void {
    this.inner.close();
  }

  #keeps(message: Buffer): boolean {
    const type = typeOf(message);
    if (type === "C") this.#rows = 0;
    if (type === "Z") this.#responseBytes = 0;
    if (type !== "D") return true;
    if (++this.#rows > this.maxRows()) return false;
    this.#responseBytes += message.length;
    if (this.#responseBytes <= MAX_RESPONSE_BYTES) return true;
    throw new Error(`the rows have more than ${MAX_RESPONSE_BYTES} bytes: use the command line`);
  }
}

/** Opens a session whose results are cut to `maxRows()` rows. */
export function connectTo(
  engine: Engine,
  login: { user: string; database: string },
  maxRows: () => number = () => Infinity,
  onNotice?: (notice: ServerFields) => void,
): Promise<PostgresConnection> {
  return PostgresConnection.connect({
    socket: () =>
      new BoundedSocket(fromNodeSocket(engine.socket() as Socket) as ServerSocket, maxRows),
    ...login,
    sslMode: "disable",
    types: AS_TEXT,
    ...onNotice && { onNotice },
  });
}
