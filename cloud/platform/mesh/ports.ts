/** The ports that a node opens for applications. */
import { authorityOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { listen } from "../../../_internal/net/listen.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import type { Target } from "../contract.ts";
import { listenUdp } from "./_datagrams.ts";

/** An address that leads to an application. */
export interface Forwarding {
  hostname: string;
  port: number;
  app: string;
  /** The application's port, or nothing for its main one. */
  target: Target | undefined;
  /** Whether it is for containers, which need a network in common with the application. */
  isInner?: boolean;
}

type Place = Pick<Forwarding, "hostname" | "port"> & Partial<Pick<Forwarding, "target">>;

const MAX_CONNECTIONS = 16_384;
/** A listener on all IPv6 addresses reports an IPv4 address with this prefix. */
const IPV4_MAPPED_PREFIX = /^::ffff:/;

export function isUdp({ target }: Place): boolean {
  return typeof target === "string";
}

function keyOf(place: Place): string {
  const authority = authorityOf(place.hostname, place.port);
  return isUdp(place) ? `${authority}/udp` : authority;
}

function problemOf({ app, port }: Forwarding, reason: string): string {
  return `Port ${port} of ${app} is not open. ${reason}`;
}

/** Gives each address to the first application that asks for it, and reports the others. */
function assignAddresses(
  wanted: readonly Forwarding[],
): { forwardings: Map<string, Forwarding>; conflicts: string[] } {
  const forwardings = new Map<string, Forwarding>();
  const conflicts: string[] = [];
  for (const forwarding of wanted) {
    const key = keyOf(forwarding);
    const owner = forwardings.get(key)?.app;
    if (owner === undefined) {
      forwardings.set(key, forwarding);
    } else if (owner !== forwarding.app) {
      conflicts.push(problemOf(forwarding, `It belongs to ${owner}`));
    }
  }
  return { forwardings, conflicts };
}

/**
 * Returns the forwardings that need a listener of their own. Linux lets nothing else listen on a TCP port that
 * is open on all addresses, so that listener serves the others.
 */
function needingListeners(forwardings: ReadonlyMap<string, Forwarding>): Map<string, Forwarding> {
  const wildcardPorts = new Set<number>();
  for (const place of forwardings.values()) {
    if (!isUdp(place) && isAnyAddress(place.hostname)) wildcardPorts.add(place.port);
  }

  const needsListener = (place: Place) =>
    isUdp(place) || isAnyAddress(place.hostname) || !wildcardPorts.has(place.port);
  return new Map([...forwardings].filter(([, place]) => needsListener(place)));
}

/** A node's listeners. Each connection goes to `serve`, with the forwarding of the address that it reached. */
export class Ports {
  readonly #serve: (client: Connection, forwarding: Forwarding) => Promise<void>;
  readonly #listeners = new Map<string, { close(): Promise<void> }>();
  readonly #clients = new Set<Connection>();
  readonly #changes = new Mutex();
  #forwardings = new Map<string, Forwarding>();
  /** Why ports are not open. */
  problems: readonly string[] = [];

  constructor(serve: (client: Connection, forwarding: Forwarding) => Promise<void>) {
    this.#serve = serve;
  }

  /** Opens and closes ports to match a list. Connections outlive their port. */
  set(wanted: readonly Forwarding[]): Promise<void> {
    return this.#changes.run(async () => {
      const { forwardings, conflicts } = assignAddresses(wanted);
      this.#forwardings = forwardings;

      // Closing comes first, since a new listener may need the port of an old one.
      const needed = needingListeners(forwardings);
      await this.#closeAllBut(needed);
      const failures = await this.#openMissing(needed);
      this.problems = [...conflicts, ...failures];
    });
  }

  async #closeAllBut(needed: ReadonlyMap<string, Forwarding>): Promise<void> {
    for (const [key, listener] of this.#listeners) {
      if (needed.has(key)) continue;
      this.#listeners.delete(key);
      await listener.close();
    }
  }

  /** Returns a problem for each port that cannot be opened. */
  async #openMissing(needed: ReadonlyMap<string, Forwarding>): Promise<string[]> {
    const failures: string[] = [];
    for (const [key, forwarding] of needed) {
      if (this.#listeners.has(key)) continue;
      try {
        await this.open(forwarding);
      } catch (error) {
        failures.push(problemOf(forwarding, (error as Error).message));
      }
    }
    return failures;
  }

  /** Opens a port that the next {@linkcode set} will name. @throws {ListenError} */
  async open(place: Place): Promise<void> {
    const { hostname, port } = place;
    const accept = (client: Connection): void => {
      const asked = (client.localAddr as Deno.NetAddr).hostname.replace(IPV4_MAPPED_PREFIX, "");
      void this.#accept(client, keyOf({ ...place, hostname: asked }), keyOf(place));
    };

    const open = isUdp(place) ? listenUdp : listen;
    const options = { hostname, port, keepAlive: true };
    this.#listeners.set(keyOf(place), await open(options, accept));
  }

  /** Prefers the forwarding of the address that the client asked for to that of the listener. */
  async #accept(client: Connection, askedKey: string, boundKey: string): Promise<void> {
    const forwarding = this.#forwardings.get(askedKey) ?? this.#forwardings.get(boundKey);
    if (forwarding !== undefined && this.#clients.size < MAX_CONNECTIONS) {
      this.#clients.add(client);
      await this.#serve(client, forwarding).catch(() => {});
      this.#clients.delete(client);
    }
    closeStream(client);
  }

  async close(): Promise<void> {
    await this.set([]);
    for (const client of this.#clients) closeStream(client);
  }
}
