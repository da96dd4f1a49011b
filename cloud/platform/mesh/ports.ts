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

export const isUdp = ({ target }: Place): boolean => typeof target === "string";
const keyOf = (place: Place) =>
  authorityOf(place.hostname, place.port) + (isUdp(place) ? "/udp" : "");

const MAX_CONNECTIONS = 16_384;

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
      const forwardings = new Map<string, Forwarding>(), problems: string[] = [];
      const fail = ({ app, port }: Forwarding, why: string) =>
        problems.push(`Port ${port} of ${app} is not open. ${why}`);
      for (const each of wanted) {
        const key = keyOf(each), owner = forwardings.get(key)?.app;
        if (owner === undefined) forwardings.set(key, each);
        else if (owner !== each.app) fail(each, `It belongs to ${owner}`);
      }
      this.#forwardings = forwardings;
      // Linux lets nothing else listen on a port that is open on all addresses, so that listener serves the others.
      const isWide = ({ hostname }: Place) => isAnyAddress(hostname);
      const isCovered = (each: Place) => !isWide(each) && !isUdp(each) && everywhere.has(each.port);
      const everywhere = new Set(wanted.filter(isWide).flatMap((it) => isUdp(it) ? [] : it.port));
      const bound = new Map([...forwardings].filter(([, each]) => !isCovered(each)));
      for (const [key, listener] of this.#listeners) {
        if (!bound.has(key) && this.#listeners.delete(key)) await listener.close();
      }
      for (const [key, each] of bound) {
        if (!this.#listeners.has(key)) {
          await this.open(each).catch((error) => fail(each, error.message));
        }
      }
      this.problems = problems;
    });
  }

  /** Opens a port that the next {@linkcode set} will name. @throws {ListenError} */
  async open(place: Place): Promise<void> {
    const { hostname, port } = place;
    const accept = (client: Connection): void => {
      const asked = (client.localAddr as Deno.NetAddr).hostname.replace(/^::ffff:/, "");
      void this.#accept(client, keyOf({ ...place, hostname: asked }), keyOf(place));
    };
    const open = isUdp(place) ? listenUdp : listen;
    const options = { hostname, port, keepAlive: true };
    this.#listeners.set(keyOf(place), await open(options, accept));
  }

  async #accept(client: Connection, asked: string, bound: string): Promise<void> {
    const forwarding = this.#forwardings.get(asked) ?? this.#forwardings.get(bound);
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
