/** The port of a service that is not loaded yet. */
import type { Socket } from "node:net";
import { dialSocket } from "../../../_internal/net/dial.ts";
import { type Listener, listenSockets } from "../../../_internal/net/listen.ts";

/** Clients that may wait for the service to load. */
const MAX_WAITING = 512;

/**
 * Holds a port until the service takes it over. Clients that came before are relayed for the life of
 * their connections; later ones reach the service directly.
 */
export class Standby {
  readonly #sockets = new Set<Socket>();
  #listener!: Listener;
  #isReleased = false;

  /** `load` resolves when the service listens. */
  static async listen(
    hostname: string,
    port: number,
    load: () => Promise<unknown>,
  ): Promise<Standby> {
    const standby = new Standby();
    standby.#listener = await listenSockets({ hostname, port }, (socket) => {
      if (standby.#sockets.size >= MAX_WAITING) return void socket.destroy();
      standby.#relay(standby.#track(socket), load).catch(() => socket.destroy());
    });
    return standby;
  }

  get port(): number {
    return this.#listener.port;
  }

  /** Frees the port. The listener's promise would wait for the relayed connections too. */
  release(): void {
    if (!this.#isReleased) void this.#listener.close();
    this.#isReleased = true;
  }

  close(): void {
    this.release();
    for (const socket of this.#sockets) socket.destroy();
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => {}).on("close", () => this.#sockets.delete(socket));
  }

  async #relay(client: Socket, load: () => Promise<unknown>): Promise<void> {
    // Through the address that the client used, so that a remote one does not pass for loopback.
    const hostname = client.localAddress!;
    await load();
    const server = this.#track(await dialSocket({ hostname, port: this.port }));
    if (client.destroyed) return void server.destroy();
    server.allowHalfOpen = true;
    client.on("close", () => server.destroy()).pipe(server);
    server.on("error", () => client.destroy()).pipe(client);
  }
}
