import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { Connection } from "./connection.ts";
import { Core, type CoreOptions } from "./core.ts";
import type { AmqpStats, Traffic } from "./link.ts";

/** Serves AMQP 0-9-1 on byte streams. Its owner listens, and closes the logs after it. */
export class AmqpServer {
  readonly core: Core;
  readonly #connections = new Map<Connection, Promise<void>>();
  readonly #stats: Traffic = { published: 0, delivered: 0 };

  constructor(options: CoreOptions) {
    this.core = new Core(options);
  }

  /** Serves one client, after `core.start()`, until its connection has ended. */
  async serve(stream: ByteStream): Promise<void> {
    const connection = new Connection(stream, this.core, this.#stats);
    const served = connection.serve().finally(() => this.#connections.delete(connection));
    this.#connections.set(connection, served);
    await served;
  }

  stats(): AmqpStats {
    return { ...this.#stats, connections: this.#connections.size, isBlocked: this.core.alarm.isOn };
  }

  /** The connections that are open. */
  get connections(): Connection[] {
    return [...this.#connections.keys()].filter(({ isOpen }) => isOpen);
  }

  /** Cuts all connections, as a broken network does. */
  dropConnections(): void {
    for (const connection of this.#connections.keys()) connection.drop();
  }

  async close(): Promise<void> {
    this.core.isClosing = true;
    await Promise.all([...this.#connections.keys()].map((connection) => connection.shutDown()));
    await this.core.close();
    await Promise.all(this.#connections.values());
  }
}
