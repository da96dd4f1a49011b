/** What stores and their clients need of a network: connections that carry packets. */

/** Who is at one end of a connection. */
export interface Greeting {
  /** The cluster's id; empty if it is not known yet. */
  readonly cluster: string;
  /** The store's id; 0 for a client, and for a store that has not joined yet. */
  readonly store: number;
  /** The `host:port` of the store. */
  readonly address: string;
  /** Whether it has proved that it knows the cluster's secret. A client knows only the token. */
  readonly isPeer: boolean;
}

/** An open connection. */
export interface Channel {
  /** The other end. */
  readonly remote: Greeting;
  /** The bytes that were sent and have not left yet. */
  readonly queuedBytes: number;
  /** Starts to deliver packets, which belong to the receiver. `closed` is called once. */
  listen(packet: (bytes: Uint8Array) => void, closed: () => void): void;
  /** Sends a copy of the bytes. */
  send(packet: Uint8Array): void;
  /** Sets whether the connection keeps the process alive. */
  hold(holds: boolean): void;
  /** Closes the connection. */
  close(): void;
}

/** Opens connections. */
export interface Network {
  /** Connects to `host:port` and greets. Rejects with a {@linkcode CallError}. */
  dial(address: string, greeting: Greeting, signal: AbortSignal): Promise<Channel>;
}

/**
 * A call to another store that failed. The `code` is that of the error which the handler threw, or:
 *
 * - `unsent`: the store was not reached, so the call had no effect.
 * - `unauthorized`: the connection was refused, and the call had no effect.
 * - `unanswered`: the call was sent, and no answer came.
 */
export class CallError extends Error {
  /** Always `"CallError"`. */
  override readonly name: string = "CallError";
  /** The kind of failure. */
  readonly code: string;

  /** Makes an error of a kind. */
  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
