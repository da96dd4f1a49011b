import {
  type Callee,
  CallError,
  type Greeting,
  Link,
  type Network,
  type Runtime,
} from "../../multi_raft/internal.ts";

/** The connections of a client, or of a store that has not joined yet: one to each address. */
export class ClientLinks {
  readonly #network: Network;
  readonly #runtime: Runtime;
  readonly #links = new Map<string, Link>();
  #self: Greeting;

  constructor(network: Network, runtime: Runtime, self: Greeting) {
    this.#network = network;
    this.#runtime = runtime;
    this.#self = self;
  }

  /** The cluster that answered first. No other is spoken to afterwards. */
  get cluster(): string {
    return this.#self.cluster;
  }

  callee(address: string): Callee {
    let link = this.#links.get(address);
    if (link !== undefined) return link;
    const dial = async (signal: AbortSignal) => {
      const channel = await this.#network.dial(address, this.#self, signal);
      if (this.cluster === "") this.#self = { ...this.#self, cluster: channel.remote.cluster };
      if (channel.remote.cluster === this.cluster) return channel;
      channel.close();
      throw new CallError("unsent", `The store at ${address} belongs to another cluster`);
    };
    link = new Link(dial, this.#runtime, { closed: () => this.#links.delete(address) });
    this.#links.set(address, link);
    return link;
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }
}
