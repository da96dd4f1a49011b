/** The text of a response, which leaves the heap while it grows and counts against `maxPendingBytes`. */
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { type Call, type Context, Reply } from "./_call.ts";

/** The length from which text is turned into bytes. */
const PART_LENGTH = 2 ** 19;
const encoder = new TextEncoder();

export class ResponseBody {
  readonly #call: Call;
  readonly #parts: Uint8Array[] = [];
  #text = "";

  constructor(call: Call) {
    this.#call = call;
  }

  /** @throws If there is no room, unless the request has taken effect. */
  add(pieces: Iterable<string>): this {
    for (const piece of pieces) {
      this.#call.hold(piece.length);
      this.#text += piece;
      if (this.#text.length >= PART_LENGTH) this.#encode();
    }
    return this;
  }

  #encode(): void {
    const { length } = this.#text;
    if (!this.#call.hasTakenEffect) requireRoom(CHARACTER_BYTES * length);
    const bytes = encoder.encode(this.#text);
    this.#text = "";
    this.#call.hold(bytes.length - length);
    this.#parts.push(bytes);
  }

  /** @param head The beginning, if that is known last. */
  reply(status = 200, head = ""): Reply {
    if (this.#parts.length === 0) return new Reply(head + this.#text, status);
    this.#encode();
    return new Reply(
      [encoder.encode(head), ...this.#parts].filter(({ length }) => length > 0),
      status,
    );
  }
}

/** Sends parts, each of which counts against `maxPendingBytes` until the connection has taken it. */
export function countedStream(
  parts: Uint8Array[],
  { pendingBytes }: Context,
): ReadableStream<Uint8Array> {
  const release = (taken: Uint8Array[]): void => {
    for (const { length } of taken) pendingBytes.used -= length;
  };
  for (const { length } of parts) pendingBytes.used += length;
  return new ReadableStream({
    pull(controller): void {
      const taken = parts.splice(0, 1);
      release(taken);
      if (taken[0] === undefined) controller.close();
      else controller.enqueue(taken[0]);
    },
    cancel: () => release(parts.splice(0)),
  }, { highWaterMark: 0 });
}
