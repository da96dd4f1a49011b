import type { WebSocketMessage } from "./types.ts";

/**
 * How a WebSocket ended.
 *
 * @category WebSockets
 */
export interface WebSocketClosed {
  /** The code of the first close frame, either end's: 1005 if it had none, 1006 if there was none. */
  readonly code: number;
  /** The reason in that frame, or why the connection was lost. */
  readonly reason: string;
  /** Whether both ends sent their close frames. */
  readonly wasClean: boolean;
}

/**
 * An open WebSocket, the same at a server and at a client.
 *
 * Messages are taken by `for await`, {@linkcode receive}, {@linkcode readable} or
 * {@linkcode onMessage}. They are queued until then, and once a few are queued, backpressure pauses
 * the peer.
 *
 * @category WebSockets
 */
export interface WebSocketConnection extends AsyncIterable<WebSocketMessage>, AsyncDisposable {
  /** The subprotocol that was agreed on; empty if none. */
  readonly protocol: string;
  /** The extension that was agreed on, with its parameters; empty if none. */
  readonly extensions: string;
  /** Whether messages can be sent: false once either end has begun to close. */
  readonly isOpen: boolean;
  /** The bytes that were given to {@linkcode send} and not yet to the network. */
  readonly bufferedAmount: number;
  /** Resolves when the connection has ended, in whatever way. */
  readonly closed: Promise<WebSocketClosed>;
  /**
   * The incoming messages. It fails if the connection does not end cleanly; cancelling it closes.
   */
  readonly readable: ReadableStream<WebSocketMessage>;
  /** Sends messages with backpressure. Closing it closes the connection. */
  readonly writable: WritableStream<WebSocketMessage>;
  /**
   * Sends a message. Its bytes are copied.
   *
   * @returns False if the connection is no longer open, and the message was dropped.
   * @throws {TypeError} If it is neither a string nor a `Uint8Array`.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().ws("/chat", async (socket) => {
   *   for await (const message of socket) socket.send(message);
   * });
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * socket.send("Hello");
   * assertEquals(await socket.receive(), "Hello");
   * ```
   */
  send(message: WebSocketMessage): boolean;
  /** Resolves when all that was sent has gone to the network, or the connection has ended. */
  drain(): Promise<void>;
  /**
   * Takes the next message; `null` when no more will come.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().ws("/chat", async (socket) => {
   *   for await (const message of socket) socket.send(message);
   * });
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * socket.send("Hello");
   * assertEquals(await socket.receive(), "Hello");
   * ```
   */
  receive(): Promise<WebSocketMessage | null>;
  /**
   * Sets the function that takes all messages. If it returns a promise, the next message waits for
   * that. If it fails, the connection closes with 1011.
   */
  onMessage(listener: (message: WebSocketMessage) => unknown): void;
  /**
   * Sends a ping, and resolves with the milliseconds until its pong.
   *
   * @throws {WebSocketError} If the connection ends first.
   */
  ping(): Promise<number>;
  /**
   * Closes after what was sent, by default with 1000. Messages that still come are dropped.
   *
   * @throws {RangeError} If the code may not be sent, or the reason has over 123 bytes.
   *
   * @example
   * ```ts
   * import { App, connectWebSocket, serve } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().ws("/chat", (socket) => socket.close(1008, "Logged out"));
   * await using server = serve({ port: 0 }, app);
   *
   * await using socket = await connectWebSocket(`${server.url}/chat`);
   * assertEquals((await socket.closed).reason, "Logged out");
   * ```
   */
  close(code?: number, reason?: string): Promise<WebSocketClosed>;
  /** Cuts the connection without a closing handshake. */
  terminate(): void;
}
