/**
 * Pauses the servers on some ports of this thread, as their clients see it: connections are
 * accepted and stay open, but nothing is sent on them. An open gate costs reads and writes nothing.
 */
import type { Socket } from "node:net";
import type { Connection } from "./byte_stream.ts";

/** An accepted connection. One with TLS may be known both before and after its handshake. */
export type Client = Connection | Socket;

/** The gates by their ports. The npm package may load this module more than once. */
const GATES: unique symbol = Symbol.for("groundwork.net.gates") as never;
const shared = globalThis as { [GATES]?: Map<number, PortGate> };

/**
 * Closed connections are forgotten when there are this many, or twice as many as after the last
 * time.
 */
const MIN_SWEEP_SIZE = 256;

function portOf(client: Client): number | undefined {
  return "cork" in client ? client.remotePort : (client.remoteAddr as { port?: number }).port;
}

/** Holds back a client's writes, and returns the function that lets them go. */
function hold(client: Client): () => void {
  if ("cork" in client) {
    client.cork();
    return () => client.uncork();
  }

  const { promise, resolve } = Promise.withResolvers<void>();
  const { write } = client;
  client.write = (bytes) => promise.then(() => write.call(client, bytes));
  return () => {
    client.write = write;
    resolve();
  };
}

/** It knows the connections that are accepted from its creation to its disposal. */
export class PortGate implements Disposable {
  readonly #ports: number[] = [];
  #clients: WeakRef<Client>[] = [];
  #sweepSize = MIN_SWEEP_SIZE;
  /** Present while it is paused. */
  #releases: Map<Client, () => void> | undefined;
  /** The ports of the clients that are answered during this pause. */
  readonly #spared = new Set<number | undefined>();
  readonly #onClient: ((client: Client) => void) | undefined;

  /** @param onClient Sees each new connection before its server does. */
  constructor(onClient?: (client: Client) => void) {
    this.#onClient = onClient;
  }

  /** Shows a new connection to the gate of its port, if that has one. */
  static admit(port: number | undefined, client: Client): void {
    const gate = shared[GATES]?.get(port!);
    if (gate !== undefined) gate.#admit(client);
  }

  /** Includes a port on which this thread listens. */
  add(port: number): void {
    (shared[GATES] ??= new Map()).set(port, this);
    this.#ports.push(port);
  }

  /** Returns the open connections, and some that have been closed. */
  clients(): Client[] {
    return this.#clients.flatMap((client) => client.deref() ?? []);
  }

  /** @param sparedPort The port of a client that is answered even so. It may be accepted later. */
  pause(sparedPort?: number): void {
    this.#releases ??= new Map(this.clients().map((client) => [client, hold(client)]));
    if (sparedPort === undefined) return;

    this.#spared.add(sparedPort);
    for (const [client, release] of this.#releases) {
      if (portOf(client) !== sparedPort) continue;
      release();
      this.#releases.delete(client);
    }
  }

  resume(): void {
    for (const release of this.#releases?.values() ?? []) release();
    this.#releases = undefined;
    this.#spared.clear();
  }

  [Symbol.dispose](): void {
    this.resume();
    // Another server may have a freed port already.
    const gates = shared[GATES];
    for (const port of this.#ports) if (gates!.get(port) === this) gates!.delete(port);
  }

  #admit(client: Client): void {
    if (this.#clients.length >= this.#sweepSize) {
      this.#clients = this.#clients.filter((known) => known.deref() !== undefined);
      this.#sweepSize = Math.max(MIN_SWEEP_SIZE, this.#clients.length * 2);
    }
    this.#clients.push(new WeakRef(client));
    if (this.#releases && !this.#spared.has(portOf(client))) {
      this.#releases.set(client, hold(client));
    }
    this.#onClient?.(client);
  }
}
