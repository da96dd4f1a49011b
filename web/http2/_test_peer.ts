/** The other end of a connection for tests, frame by frame: what a well-behaved client never sends. */
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import * as frame from "./_frame.ts";
import { type HeaderField, HpackDecoder, HpackEncoder } from "./hpack.ts";
import { errorCodeOf } from "./http2_error.ts";

export interface Frame {
  type: number;
  flags: number;
  streamId: number;
  payload: Uint8Array;
}

export const GET: readonly HeaderField[] = [
  [":method", "GET"],
  [":scheme", "http"],
  [":authority", "localhost"],
  [":path", "/"],
];
export const POST: readonly HeaderField[] = [[":method", "POST"], ...GET.slice(1)];

export class TestPeer implements Disposable {
  readonly #conn: Deno.Conn;
  readonly #encoder = new HpackEncoder();
  readonly #decoder = new HpackDecoder();
  #input = new Uint8Array(0);

  constructor(conn: Deno.Conn) {
    this.#conn = conn;
  }

  /** Connects as a client, and exchanges SETTINGS. */
  static async connect(port: number, settings: [number, number][] = []): Promise<TestPeer> {
    const conn = await Deno.connect({ hostname: "127.0.0.1", port });
    conn.setNoDelay(true);
    const peer = new TestPeer(conn);
    await peer.write(frame.PREFACE);
    await peer.settings(settings);
    await peer.until((each) => each.type === frame.SETTINGS && each.flags === frame.ACK);
    return peer;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let offset = 0; offset < bytes.length;) {
      offset += await this.#conn.write(bytes.subarray(offset));
    }
  }

  async send(
    type: number,
    flags: number,
    streamId: number,
    payload: Uint8Array | number[] = [],
  ): Promise<void> {
    const bytes = new Uint8Array(frame.FRAME_HEADER_BYTES + payload.length);
    frame.setFrameHeader(bytes, 0, payload.length, type, flags, streamId);
    bytes.set(payload, frame.FRAME_HEADER_BYTES);
    await this.write(bytes);
  }

  async settings(settings: [number, number][]): Promise<void> {
    await this.send(
      frame.SETTINGS,
      0,
      0,
      settings.flatMap(([setting, value]) => [
        0,
        setting,
        ...uint32(value),
      ]),
    );
  }

  async headers(streamId: number, fields: readonly HeaderField[], end = true): Promise<void> {
    const flags = frame.END_HEADERS | (end ? frame.END_STREAM : 0);
    await this.send(frame.HEADERS, flags, streamId, this.#encoder.encode(fields));
  }

  encode(fields: readonly HeaderField[]): Uint8Array {
    return this.#encoder.encode(fields);
  }

  decode({ payload }: Frame): HeaderField[] {
    return this.#decoder.decode(payload)!;
  }

  async #need(count: number): Promise<boolean> {
    while (this.#input.length < count) {
      const buffer = new Uint8Array(65_536);
      const read = await this.#conn.read(buffer).catch(() => null);
      if (read === null) return false;
      const joined = new Uint8Array(this.#input.length + read);
      joined.set(this.#input);
      joined.set(buffer.subarray(0, read), this.#input.length);
      this.#input = joined;
    }
    return true;
  }

  /** The next frame; `undefined` at the end of the connection. */
  async next(): Promise<Frame | undefined> {
    if (!await this.#need(frame.FRAME_HEADER_BYTES)) return undefined;
    const head = this.#input;
    const length = (head[0]! << 16) | (head[1]! << 8) | head[2]!;
    if (!await this.#need(frame.FRAME_HEADER_BYTES + length)) return undefined;
    const payload = this.#input.slice(frame.FRAME_HEADER_BYTES, frame.FRAME_HEADER_BYTES + length);
    this.#input = this.#input.subarray(frame.FRAME_HEADER_BYTES + length);
    const streamId = readU32(head, 5);
    return { type: head[3]!, flags: head[4]!, streamId, payload };
  }

  /** The first frame that fits; those before it are dropped. */
  async until(fits: (each: Frame) => boolean): Promise<Frame> {
    for (let each = await this.next(); each !== undefined; each = await this.next()) {
      if (fits(each)) return each;
    }
    throw new Error("The connection ended before the frame that the test waits for");
  }

  untilType(type: number): Promise<Frame> {
    return this.until((each) => each.type === type);
  }

  /** The code of the GOAWAY that ends the connection. */
  async goaway(): Promise<string> {
    const { payload } = await this.untilType(frame.GOAWAY);
    return errorCodeOf(readU32(payload, 4));
  }

  /** Whether the other end closes the connection; frames before that are dropped. */
  async ended(): Promise<boolean> {
    while (await this.next() !== undefined);
    return true;
  }

  [Symbol.dispose](): void {
    try {
      this.#conn.close();
    } catch {
      // Closed already.
    }
  }
}

export function uint32(value: number): number[] {
  return [value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff];
}
