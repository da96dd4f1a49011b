/** The options and messages of WebSockets, for the code that names them without opening one. */

/**
 * Parameters of permessage-deflate (RFC 7692). Where both ends set one, the one that needs less
 * memory applies.
 *
 * @category WebSockets
 */
export interface WebSocketCompression {
  /** The server compresses each message by itself. @default {false} */
  serverNoContextTakeover?: boolean;
  /** The client compresses each message by itself. @default {false} */
  clientNoContextTakeover?: boolean;
  /** The server's window, from 8 to 15 bits. @default {15} */
  serverMaxWindowBits?: number;
  /** The client's window, from 8 to 15 bits. @default {15} */
  clientMaxWindowBits?: number;
  /** Shorter messages are sent as they are. @default {1024} */
  thresholdBytes?: number;
}

/**
 * Bounds on what the other end of a WebSocket may cost. `Infinity` disables a limit.
 *
 * @category WebSockets
 */
export interface WebSocketLimits {
  /**
   * The size of an incoming message, before and after it is inflated; close code 1009 beyond.
   *
   * @default {16777216}
   */
  maxPayloadBytes: number;
  /** The frames of one message; 1009 beyond. @default {131072} */
  maxFragments: number;
  /** Unsent bytes beyond which the next `send()` cuts off a peer as too slow. @default {16777216} */
  maxBufferedBytes: number;
  /** Time between pings. A peer that is silent after two of them is cut off. @default {30000} */
  heartbeatMs: number;
  /** Time for the closing handshake, in milliseconds. @default {5000} */
  closeTimeoutMs: number;
}

/**
 * Options of {@linkcode upgradeWebSocket} and `app.ws()`.
 *
 * @category WebSockets
 */
export interface WebSocketServerOptions {
  /**
   * The origins of pages that may connect beside the server's own: a list, a test, or `"*"` for
   * all. Others get 403. Clients that are not browsers send no `Origin`, and are let in.
   *
   * @default {only the server's own origin}
   */
  origins?: "*" | readonly string[] | ((origin: string) => boolean);
  /** The subprotocols that the server speaks, the preferred one first. @default {none} */
  protocols?: readonly string[];
  /**
   * Accepts permessage-deflate if the client offers it, at a cost of about 300 KB per connection.
   *
   * @default {false}
   */
  compression?: boolean | WebSocketCompression;
  /**
   * Those not given are {@linkcode DEFAULT_WEBSOCKET_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<WebSocketLimits>;
  /**
   * Receives the errors that the handler or its listener throws.
   *
   * @default {the App's log, else standard error}
   */
  onError?: (error: unknown) => void;
}

/**
 * A message: text or bytes.
 *
 * @category WebSockets
 */
export type WebSocketMessage = string | Uint8Array;

/**
 * The JSON that a client gets from rooms with `frames: true`.
 *
 * @category WebSockets
 */
export interface RoomFrame {
  /**
   * The kind of frame:
   *
   * - `message`: a broadcast.
   * - `ready`: the start, for a socket that joined without a `lastId`.
   * - `gap`: messages may be missing before this one.
   * - `skip`: a broadcast that named this socket in `except`.
   */
  event: "message" | "ready" | "gap" | "skip";
  /** The room's name. */
  room: string;
  /** The `lastId` with which to join after this frame. */
  id: string;
  /** A text message. */
  data?: string;
  /** A binary message, in Base64. */
  base64?: string;
}
