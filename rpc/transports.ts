import { sleep } from "../_internal/time.ts";
import type { RpcStream } from "./connection/channel.ts";

/** Bytes that a WebSocket may hold before writing waits. */
const BUFFER_BYTES = 1_048_576;
/** The largest message that is sent; peers and proxies limit their size. */
const MESSAGE_BYTES = 1_048_576;
/** Unread input at which a platform WebSocket is closed: it has no way to slow its peer down. */
const MAX_UNREAD_BYTES = 268_435_456;

/**
 * A WebSocket whose messages are read one at a time, as that of `connectWebSocket()` and
 * `upgradeWebSocket()` in `web`.
 *
 * @category Clients
 */
export interface MessageSocket {
  /** Returns the next message, or `null` at the end. */
  receive(): Promise<string | Uint8Array | null>;
  /** Sends a copy of the bytes. Returns `false` if the socket is closed. */
  send(message: Uint8Array): boolean;
  /** Resolves when more may be sent. */
  drain(): Promise<void>;
  /** Closes the connection. */
  close(): unknown;
}

/** The error that a socket would throw; only Deno has such classes. */
function streamError(name: "BrokenPipe" | "ConnectionRefused", message: string): Error {
  const DenoError = globalThis.Deno?.errors[name];
  return DenoError ? new DenoError(message) : Object.assign(new Error(message), { name });
}

/** Chunks that come by themselves, read as a stream. */
class ChunkStream implements RpcStream {
  unreadBytes = 0;
  readonly #chunks: Uint8Array[] = [];
  readonly #send: (bytes: Uint8Array<ArrayBuffer>) => Promise<void> | void;
  readonly #end: () => void;
  #ended = false;
  #closed = false;
  #wake: (() => void) | undefined;

  constructor(send: (bytes: Uint8Array<ArrayBuffer>) => Promise<void> | void, end: () => void) {
    this.#send = send;
    this.#end = end;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0 || this.#closed) return;
    this.unreadBytes += chunk.length;
    this.#chunks.push(chunk);
    this.#wake?.();
  }

  finish(): void {
    this.#ended = true;
    this.#wake?.();
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    while (this.#chunks.length === 0) {
      if (this.#ended) return null;
      await new Promise<void>((resolve) => this.#wake = resolve);
      this.#wake = undefined;
    }
    let at = 0;
    let used = 0;
    for (; used < this.#chunks.length && at < buffer.length; used++) {
      const chunk = this.#chunks[used]!;
      const part = chunk.subarray(0, buffer.length - at);
      buffer.set(part, at);
      at += part.length;
      if (part.length < chunk.length) {
        this.#chunks[used] = chunk.subarray(part.length);
        break;
      }
    }
    this.#chunks.splice(0, used);
    this.unreadBytes -= at;
    return at;
  }

  async write(bytes: Uint8Array): Promise<number> {
    if (this.#ended) throw streamError("BrokenPipe", "The other end is gone");
    // The buffer is used again once this returns.
    await this.#send(bytes.slice(0, MESSAGE_BYTES));
    return Math.min(bytes.length, MESSAGE_BYTES);
  }

  close(): void {
    if (!this.#closed) this.#end();
    this.#closed = true;
    this.finish();
  }
}

/**
 * A stream over a `MessagePort` or a `Worker`, for calls between threads. The port belongs to the stream then.
 *
 * @example
 * ```ts
 * import { fromMessagePort, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * const { port1, port2 } = new MessageChannel();
 * await using server = new RpcServer({ services: { Text: { upper: (text: string) => text.toUpperCase() } } });
 * void server.serve(fromMessagePort(port2)); // in a worker, say
 * await using client = await RpcClient.over(() => fromMessagePort(port1));
 * assertEquals(await client.call("Text.upper", ["hello"]), "HELLO");
 * ```
 *
 * @category Clients
 */
export function fromMessagePort(port: MessagePort | Worker): RpcStream {
  const stream = new ChunkStream(
    (bytes) => port.postMessage(bytes, [bytes.buffer]),
    () => {
      // An empty message is the end: a port does not tell when the other one closes.
      port.postMessage(null);
      port.removeEventListener("message", onMessage);
      if ("close" in port) port.close();
    },
  );
  const onMessage: EventListener = (event) => {
    const { data } = event as MessageEvent;
    if (data instanceof Uint8Array) stream.push(data);
    else if (data === null) stream.finish();
  };
  port.addEventListener("message", onMessage);
  if ("start" in port) port.start();
  return stream;
}

/**
 * A stream over a WebSocket of `web`, or one of the platform that is open or opening. The socket
 * belongs to the stream then.
 *
 * @example
 * ```ts
 * import { fromWebSocket, RpcClient, RpcServer } from "@groundwork/std/rpc";
 * import { connectWebSocket, serve, upgradeWebSocket } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * await using rpc = new RpcServer({
 *   services: { Text: { upper: (text: string) => text.toUpperCase() } },
 * });
 * await using http = serve(
 *   { port: 0 },
 *   (request, info) =>
 *     upgradeWebSocket(request, info, (socket) => rpc.serve(fromWebSocket(socket))),
 * );
 *
 * await using client = await RpcClient.over(async () =>
 *   fromWebSocket(await connectWebSocket(http.url))
 * );
 * assertEquals(await client.call("Text.upper", ["hi"]), "HI");
 * ```
 *
 * @category Clients
 */
export function fromWebSocket(socket: MessageSocket | WebSocket): RpcStream {
  if (!isConnection(socket)) return fromPlatformWebSocket(socket);
  let rest: Uint8Array = new Uint8Array(0);
  return {
    async read(buffer) {
      while (rest.length === 0) {
        const message = await socket.receive();
        if (!(message instanceof Uint8Array)) return null;
        rest = message;
      }
      const count = Math.min(rest.length, buffer.length);
      buffer.set(rest.subarray(0, count));
      rest = rest.subarray(count);
      return count;
    },
    async write(bytes) {
      const message = bytes.subarray(0, MESSAGE_BYTES);
      if (!socket.send(message)) throw streamError("BrokenPipe", "The WebSocket was closed");
      await socket.drain();
      return message.length;
    },
    close: () => void socket.close(),
  };
}

function fromPlatformWebSocket(socket: WebSocket): RpcStream {
  socket.binaryType = "arraybuffer";
  const opened = Promise.withResolvers<void>();
  const stream = new ChunkStream(
    async (bytes) => {
      if (socket.readyState === WebSocket.CONNECTING) await opened.promise;
      socket.send(bytes);
      // There is no event for an empty buffer.
      while (socket.bufferedAmount > BUFFER_BYTES && socket.readyState === WebSocket.OPEN) {
        await sleep(5);
      }
    },
    () => socket.close(),
  );
  socket.addEventListener("open", () => opened.resolve());
  socket.addEventListener("message", ({ data }) => {
    if (data instanceof ArrayBuffer) stream.push(new Uint8Array(data));
    if (stream.unreadBytes > MAX_UNREAD_BYTES) stream.close();
  });
  socket.addEventListener("close", () => {
    opened.reject(streamError("ConnectionRefused", "The WebSocket was closed"));
    stream.finish();
  });
  opened.promise.catch(() => {});
  return stream;
}

/** A subclass of the platform's `WebSocket` may have a `receive()` of its own. */
function isConnection(socket: MessageSocket | WebSocket): socket is MessageSocket {
  return "receive" in socket && "drain" in socket && !("binaryType" in socket);
}
