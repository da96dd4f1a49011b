import { authorityOf } from "../../_internal/net/address.ts";
import type { EtcdClient, Lease, Step } from "../../servers/etcd/client.ts";
import type { Route } from "./contract.ts";

const MAX_STEPS = 100;

/** Keeps a node's ready replicas where `EtcdClient.resolver()` finds them, all under one lease. */
export class Registry {
  readonly #etcd: EtcdClient;
  readonly #node: string;
  readonly #signal: AbortSignal;
  /** Null for a key whose write had an unknown outcome. */
  readonly #written = new Map<string, string | null>();
  #lease: Lease | undefined;

  constructor(etcd: EtcdClient, node: string, signal: AbortSignal) {
    this.#etcd = etcd;
    this.#node = node;
    this.#signal = signal;
  }

  /** Writes some of the difference to the routes, and tells whether there was any. */
  async update(routes: readonly Route[], ttlMs: number): Promise<boolean> {
    const wanted = new Map<string, string>(), signal = this.#signal;
    for (const { app, endpoints } of routes) {
      for (const { node, name, host, listeners } of endpoints) {
        if (node !== this.#node || listeners.length === 0) continue;
        const url = `http://${authorityOf(host, listeners[0]!.port)}`;
        const Metadata = { zone: node, metadata: { instance: name } };
        wanted.set(`${app}/${url}`, JSON.stringify({ Op: 0, Addr: url, Metadata }));
      }
    }
    if (this.#lease?.lost.aborted) {
      // The server may have kept it through an outage, and its keys go with it.
      await this.close();
      this.#written.clear();
    }
    const keys = [...new Set([...wanted.keys(), ...this.#written.keys()])]
      .filter((key) => wanted.get(key) !== this.#written.get(key)).slice(0, MAX_STEPS);
    if (keys.length === 0) return false;
    const { id: lease } = this.#lease ??= await this.#etcd.lease({ ttlMs, signal });
    const then = keys.map((key): Step =>
      wanted.has(key)
        ? { type: "put", key, value: wanted.get(key)!, lease }
        : { type: "delete", key }
    );
    for (const key of keys) this.#written.set(key, null);
    await this.#etcd.transaction({ then }, { signal });
    for (const key of keys) {
      if (wanted.has(key)) this.#written.set(key, wanted.get(key)!);
      else this.#written.delete(key);
    }
    return true;
  }

  async close(): Promise<void> {
    await this.#lease?.close();
    this.#lease = undefined;
  }
}
