/**
 * Compresses and inflates messages: RFC 7692, section 7.2. The window lives in a zlib stream for each
 * direction, because Deno ignores the `dictionary` that would carry it between synchronous calls.
 */
import type { Transform } from "node:stream";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { concat } from "@std/bytes";
import { MAX_WINDOW_BITS } from "./_extension.ts";
import type { WebSocketCompression } from "./types.ts";
import { CloseCode, Violation } from "./protocol.ts";

/** The end of the empty block with which every flush ends; it is not sent. */
const TAIL = Uint8Array.of(0x00, 0x00, 0xff, 0xff);
/** zlib has no window of 8 bits, but one of 9 never reaches back over 250 bytes. */
const MIN_ZLIB_BITS = 9;

type ZlibStream = Transform & { readonly bytesWritten: number };

/** One direction: a message at a time through a stream that is made on first use. */
class Direction {
  readonly #make: () => ZlibStream;
  readonly #keepsWindow: boolean;
  #stream: ZlibStream | undefined;
  #abort: ((error: Error) => void) | undefined;
  #isClosed = false;

  constructor(make: () => ZlibStream, keepsWindow: boolean) {
    this.#make = make;
    this.#keepsWindow = keepsWindow;
  }

  async run(input: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    if (this.#isClosed) throw new Error("The connection is closed");
    const stream = this.#stream ??= this.#make().on("error", () => {
      this.#abort?.(new Violation(CloseCode.InvalidData, "Invalid compressed data"));
    });
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#abort = reject;
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    const onData = (chunk: Uint8Array): void => {
      sizeBytes += chunk.length;
      if (sizeBytes <= maxBytes) return void chunks.push(chunk);
      reject(new Violation(CloseCode.TooBig, `A message inflates to over ${maxBytes} bytes`));
      this.#drop();
    };
    const expectedBytes = stream.bytesWritten + input.length;
    stream.on("data", onData).write(input, (error) => {
      // Output that the stream has buffered goes to the listener.
      while (stream.read() !== null);
      // Deno passes no error here; the event follows.
      if (!error && !stream.errored) resolve();
    });
    await promise;
    stream.off("data", onData);
    // Input is left over behind a final block (section 7.2.3.4), which has ended the stream.
    if (!this.#keepsWindow || stream.bytesWritten < expectedBytes) this.#drop();
    return concat(chunks);
  }

  #drop(): void {
    this.#stream?.destroy();
    this.#stream = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#abort?.(new Error("The connection is closed"));
    this.#drop();
  }
}

export class MessageDeflate {
  readonly thresholdBytes: number;
  readonly #outgoing: Direction;
  readonly #incoming: Direction;

  constructor(agreed: WebSocketCompression, isServer: boolean) {
    const { constants, createDeflateRaw, createInflateRaw } = requireBuiltIn(
      "node:zlib",
      "compress messages",
    );
    const flush = constants.Z_SYNC_FLUSH;
    const [own, peer] = isServer ? ["server", "client"] as const : ["client", "server"] as const;
    const windowBits = Math.max(MIN_ZLIB_BITS, agreed[`${own}MaxWindowBits`] ?? MAX_WINDOW_BITS);
    // zlib writes nothing for a second flush without input.
    this.thresholdBytes = Math.max(1, agreed.thresholdBytes ?? 1_024);
    this.#outgoing = new Direction(
      () => createDeflateRaw({ windowBits, flush }),
      !agreed[`${own}NoContextTakeover`],
    );
    this.#incoming = new Direction(
      () => createInflateRaw({ flush }),
      !agreed[`${peer}NoContextTakeover`],
    );
  }

  async compress(message: Uint8Array): Promise<Uint8Array> {
    return (await this.#outgoing.run(message, Infinity)).subarray(0, -TAIL.length);
  }

  /** @throws {Violation} If the payload is invalid, or as soon as it has grown beyond the limit. */
  inflate(payload: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    return this.#incoming.run(concat([payload, TAIL]), maxBytes);
  }

  close(): void {
    this.#outgoing.close();
    this.#incoming.close();
  }
}
