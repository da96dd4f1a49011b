/** Joining connections, and looking at their first bytes. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";

const BUFFER_BYTES = 16_384;
/** How long a client may be silent after the server has ended its half. */
const HALF_CLOSED_MS = 30_000;

/** Returns the next bytes; none at the end of the stream or after its failure. */
export async function readSome(stream: ByteStream): Promise<Uint8Array> {
  const buffer = new Uint8Array(BUFFER_BYTES);
  return buffer.subarray(0, await stream.read(buffer).catch(() => 0) ?? 0);
}

/** Returns a stream that begins with bytes which were read, or are being read, from another. */
export function unread(stream: ByteStream, first: Uint8Array | Promise<Uint8Array>): ByteStream {
  let left: Uint8Array | Promise<Uint8Array> | undefined = first;
  async function readFirst(buffer: Uint8Array): Promise<number | null> {
    const bytes = await left!, count = Math.min(bytes.length, buffer.length);
    buffer.set(bytes.subarray(0, count));
    left = count < bytes.length ? bytes.subarray(count) : undefined;
    return count === 0 ? null : count;
  }
  return {
    remoteAddr: stream.remoteAddr,
    read: (buffer) => left === undefined ? stream.read(buffer) : readFirst(buffer),
    write: (bytes) => stream.write(bytes),
    closeWrite: () => stream.closeWrite(),
    close: () => stream.close(),
  };
}

/** Copies both ways until both sides have ended or one fails, and closes them. */
export async function splice(client: ByteStream, server: ByteStream): Promise<void> {
  const failed = Promise.withResolvers<void>();
  let timer: Timer | undefined, isOver = false;
  function closeIfSilent(): void {
    timer?.cancel();
    if (!isOver) timer = systemClock.after(HALF_CLOSED_MS, failed.resolve);
  }
  async function copy(from: ByteStream, to: ByteStream): Promise<void> {
    const buffer = new Uint8Array(BUFFER_BYTES);
    for (let count = await from.read(buffer); count !== null; count = await from.read(buffer)) {
      if (timer !== undefined) closeIfSilent();
      try {
        await writeAll(to, buffer.subarray(0, count));
      } catch (error) {
        // A server may respond and close before it has read everything: its response must still arrive.
        if (to === server) return;
        throw error;
      }
      if (count === buffer.length) await turnIfDue();
    }
    await to.closeWrite().catch(() => {});
  }
  const both = Promise.all([copy(client, server), copy(server, client).then(closeIfSilent)]);
  await Promise.race([both, failed.promise]).catch(() => {});
  isOver = true;
  timer?.cancel();
  closeStream(client);
  closeStream(server);
}
