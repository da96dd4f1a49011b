import { closeStream } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { splice } from "../../_internal/net/splice.ts";
import { Forwarder } from "../stack/forwarder.ts";
import { HOSTNAME } from "./container_spec.ts";
import type { Peer } from "./surroundings.ts";

/** Lets the server answer the client that has a port, while its other clients wait. */
type Spare = (clientPort: number) => Promise<void>;

/** The ports through which a container's own programs reach its server while it has no network. */
export class CutOff implements AsyncDisposable {
  /** By the server's ports. */
  readonly #forwarders = new Map<number, Forwarder>();

  static async open(ports: Iterable<number>, spare: Spare): Promise<CutOff> {
    const cutOff = new CutOff();
    for (const port of new Set(ports)) {
      const forwarder = await Forwarder.serve({ hostname: HOSTNAME, port: 0 }, async (client) => {
        const server = await dial({ hostname: HOSTNAME, port }).catch(() => undefined);
        if (server === undefined) return closeStream(client);

        await spare((server.localAddr as Deno.NetAddr).port);
        await splice(client, server);
      });
      cutOff.#forwarders.set(port, forwarder);
    }
    return cutOff;
  }

  /** Returns the container as its own programs reach it. */
  fromInside(self: Peer): Peer {
    const ports = self.ports.map(({ target, port }) => (
      { target, port: this.#forwarders.get(port)?.port ?? port }
    ));
    return { ...self, ports };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const forwarder of this.#forwarders.values()) await forwarder.close();
  }
}
