import type { Socket } from "node:net";
import { invariant } from "../../_internal/invariant.ts";
import { drainBacklog } from "../../servers/common/net/backlog.ts";
import { closeStream, type Connection } from "../../_internal/net/byte_stream.ts";
import {
  listen,
  type Listener,
  type ListenOptions,
  listenSockets,
} from "../../_internal/net/listen.ts";
import type { ServiceDescription } from "../stack/definition.ts";

/** How a door takes its clients. */
export interface DoorOptions extends Omit<ListenOptions, "hostname" | "port" | "path"> {
  /** Whether only this machine may reach it, wherever the other servers listen. */
  readonly isLocal?: boolean;
  /** The port that the server's own configuration file names. */
  readonly configuredPort?: number | undefined;
  /** For sockets: whether one stays writable after the client has ended its half. */
  readonly allowHalfOpen?: boolean;
}

/** Listens on a port. */
export type Bind = (port: number) => Promise<Listener>;

/** Chooses the port of a door, and has `bind` take it. */
export type Claim = (name: string, bind: Bind, options: DoorOptions) => Promise<Listener>;

interface Door {
  readonly bind: Bind;
  readonly port: number;
  listener: Listener | undefined;
}

/** A client that has come before its server was open. */
interface EarlyClient {
  serve(isEarly: boolean): void;
  drop(): void;
}

const MAX_EARLY_CLIENTS = 1_024;
/** The longest time that a timer takes. */
const NEVER_MS = 2 ** 31 - 1;

/** Returns the name of the door that a server's URL leads to. */
export function mainDoorOf({ name, ports }: ServiceDescription): string {
  return ports?.[0]?.name ?? name;
}

/**
 * The ports of one server. A driver opens a door by the name of one of its definition's ports, and is
 * brought the clients. Its owner chooses the port, and closes and reopens it.
 */
export class Doors {
  /** Whether the first door is for all protocols that can be told apart, as it is for tests. */
  readonly isShared: boolean;
  readonly #hostname: string;
  readonly #claim: Claim;
  readonly #doors = new Map<string, Door>();
  #early: EarlyClient[] | undefined = [];

  constructor(hostname: string, claim: Claim, isShared: boolean) {
    this.#hostname = hostname;
    this.#claim = claim;
    this.isShared = isShared;
  }

  /** Opens a door, and returns its port. `serve` gets no client before the server is open, and hears which have waited. */
  open(
    name: string,
    options: DoorOptions,
    serve: (client: Connection, isEarly: boolean) => void,
  ): Promise<number> {
    const take = (client: Connection) =>
      this.#take({ serve: (isEarly) => serve(client, isEarly), drop: () => closeStream(client) });
    return this.#add(name, options, (address) => listen(address, take));
  }

  /** Like {@linkcode open}, for a protocol that turns to TLS later. */
  openSockets(
    name: string,
    options: DoorOptions,
    serve: (client: Socket) => void,
  ): Promise<number> {
    const take = (client: Socket) => {
      client.on("error", () => {});
      this.#take({ serve: () => serve(client), drop: () => client.destroy() });
    };
    return this.#add(name, options, (address) => listenSockets(address, take));
  }

  /** Returns the port of a door, if the driver has opened it. */
  portOf(name: string): number | undefined {
    return this.#doors.get(name)?.port;
  }

  /** Opens a server, and then lets its clients in. If it fails, the doors are closed. */
  async around<Open>(open: () => Promise<Open>): Promise<Open> {
    const early = this.#early;
    invariant(early !== undefined, "doors serve one server");
    const server = await open().catch(async (error) => {
      await this.close();
      for (const client of early) client.drop();
      throw error;
    });

    invariant(this.#doors.size > 0, "a server has a door");
    this.#early = undefined;
    for (const client of early) client.serve(true);
    return server;
  }

  /** Accepts the clients that have come while a load kept this thread busy, so that they count as early. */
  takeBacklog(): Promise<void> {
    return drainBacklog(this.#early ?? []);
  }

  /** Frees the port of one door, or of all. Open connections stay. */
  async close(only?: string): Promise<void> {
    const doors = [...this.#doors].filter(([name]) => name === (only ?? name));
    await Promise.all(doors.map(([, door]) => {
      const { listener } = door;
      door.listener = undefined;
      return listener?.close();
    }));
  }

  /** Listens on the same ports again. */
  async reopen(): Promise<void> {
    for (const door of this.#doors.values()) door.listener ??= await door.bind(door.port);
  }

  async #add(
    name: string,
    options: DoorOptions,
    open: (address: ListenOptions) => Promise<Listener>,
  ): Promise<number> {
    invariant(!this.#doors.has(name), "a door is opened once");
    const hostname = options.isLocal ? "127.0.0.1" : this.#hostname;
    // A client of a plain protocol may be silent for long, and then looks like one that owes a handshake.
    const patience = this.isShared && options.allowsPlain && { handshakeTimeoutMs: NEVER_MS };
    const bind: Bind = (port) => open({ ...options, ...patience, hostname, port });
    const listener = await this.#claim(name, bind, options);
    this.#doors.set(name, { bind, port: listener.port, listener });
    return listener.port;
  }

  #take(client: EarlyClient): void {
    if (this.#early === undefined) client.serve(false);
    else if (this.#early.length < MAX_EARLY_CLIENTS) this.#early.push(client);
    else client.drop();
  }
}
