/**
 * The ports at which DNS and etcd announce replicas that listen only inside their machine. They lead to one replica
 * each, and admit only the cluster's machines and this node's containers.
 */
import { lookup } from "node:dns/promises";
import type { Connection } from "../../../_internal/net/byte_stream.ts";
import type { Endpoint } from "../contract.ts";
import { dialReplica } from "./_hop.ts";
import { type Forwarding, Ports } from "./ports.ts";
import { splice } from "../../../_internal/net/splice.ts";

export class Gates {
  readonly #isContainer: (address: string) => boolean;
  readonly #ports = new Ports((client, forwarding) => this.#serve(client, forwarding));
  #endpoints: readonly Endpoint[] = [];
  #hosts: readonly string[] = [];

  constructor(isContainer: (address: string) => boolean) {
    this.#isContainer = isContainer;
  }

  get problems(): readonly string[] {
    return this.#ports.problems;
  }

  /** Takes this node's replicas and the addresses of all nodes. */
  update(local: readonly Endpoint[], hosts: readonly string[]): void {
    this.#endpoints = local;
    this.#hosts = hosts;
    this.open();
  }

  /** Opens the ports that are not open yet, and closes those of replicas that have gone. */
  open(): void {
    void this.#ports.set(
      this.#endpoints.flatMap(({ id, host, listeners }) =>
        listeners.filter(({ inner }) => inner).map(({ port, target }) => ({
          hostname: host,
          port,
          app: id,
          target,
        }))
      ),
    );
  }

  async #admits(address: string): Promise<boolean> {
    if (this.#hosts.includes(address) || this.#isContainer(address)) return true;
    const found = await Promise.all(
      this.#hosts.map((host) => lookup(host, { all: true }).catch(() => [])),
    );
    return found.flat().some((each) => each.address === address);
  }

  async #serve(client: Connection, { app: id, target }: Forwarding): Promise<void> {
    const endpoint = this.#endpoints.find((each) => each.id === id);
    if (!endpoint || !await this.#admits((client.remoteAddr as Deno.NetAddr).hostname)) return;
    await splice(client, await dialReplica(endpoint, target!));
  }

  close(): Promise<void> {
    return this.#ports.close();
  }
}
