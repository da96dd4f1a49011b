/** The TCP ports that a node opens for applications. */
import { authorityOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { listen, type Listener } from "../../../_internal/net/listen.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";

/** An address that leads to an application. */
export interface Forwarding {
  hostname: string;
  port: number;
  app: string;
  /** The application's port, or nothing for its main one. */
  target: number | undefined;
}

const MAX_CONNECTIONS = 16_384;

export class Ports {
  readonly #serve: (client: Connection, forwarding: Forwarding) => Promise<void>;
  readonly #listeners = new Map<string, Listener>();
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
        const key = authorityOf(each.hostname, each.port), owner = forwardings.get(key)?.app;
        if (owner === undefined) forwardings.set(key, each);
        else if (owner !== each.app) fail(each, `It belongs to ${owner}`);
      }
      this.#forwardings = forwardings;
      // Linux lets nothing else listen on a port that is open on all addresses, so that listener serves the others.
      const everywhere = new Set(
        wanted.filter((each) => isAnyAddress(each.hostname)).map(({ port }) => port),
      );
      const bound = new Map(
        [...forwardings].filter(([, each]) =>
          isAnyAddress(each.hostname) || !everywhere.has(each.port)
        ),
      );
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
  async open({ hostname, port }: Pick<Forwarding, "hostname" | "port">): Promise<void> {
    const key = authorityOf(hostname, port);
    const listener = await listen({ hostname, port, keepAlive: true }, (client) => {
      const asked = (client.localAddr as Deno.NetAddr).hostname.replace(/^::ffff:/, "");
      void this.#accept(client, authorityOf(asked, port), key);
    });
    this.#listeners.set(key, listener);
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
