/** The thread of `startEtcd()`. */
import type { Duplex } from "node:stream";
import { workerData } from "node:worker_threads";
import { dialSocket } from "../../../_internal/net/dial.ts";
import type { Clock } from "../../../_internal/time.ts";
import { EtcdServer } from "../../../raft/etcd/server.ts";
import type { Backend, TestClock } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread } from "../../testing/thread.ts";
import { ETCD } from "./definition.ts";

interface EtcdData {
  leases: { ID: bigint; TTL: bigint }[];
  keys: { key: Uint8Array; value: Uint8Array; lease: bigint }[];
  /** A fork starts from it. A reset writes the keys instead, so that watchers see the changes. */
  backup?: Uint8Array;
}

const ALL_KEYS = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
const NO_SPACE = 1;
const ACTIVATE = 1;
const DEACTIVATE = 2;

class EtcdBackend implements Backend<EtcdData> {
  readonly #server: EtcdServer;

  constructor(server: EtcdServer) {
    this.#server = server;
  }

  connect(): Promise<Duplex> {
    return dialSocket({ hostname: HOSTNAME, port: this.#server.port });
  }

  async #leaseIds(): Promise<bigint[]> {
    const { leases } = await this.#server.member.call("Lease", "leaseLeases", {});
    return leases.map(({ ID }: { ID: bigint }) => ID);
  }

  async capture(): Promise<EtcdData> {
    const { member } = this.#server;
    const { kvs } = await member.call("KV", "range", ALL_KEYS);
    const leases: EtcdData["leases"] = [];
    for (const ID of await this.#leaseIds()) {
      const { TTL, grantedTTL } = await member.call("Lease", "leaseTimeToLive", { ID });
      if (TTL >= 0n) leases.push({ ID, TTL: grantedTTL });
    }
    const alive = new Set([0n, ...leases.map(({ ID }) => ID)]);
    const keys = (kvs as EtcdData["keys"]).filter(({ lease }) => alive.has(lease));
    const backup = await member.snapshot();
    return { leases, keys: keys.map(({ key, value, lease }) => ({ key, value, lease })), backup };
  }

  async restore({ leases, keys }: EtcdData): Promise<void> {
    const { member } = this.#server;
    for (const ID of await this.#leaseIds()) {
      // It fails for a lease that has expired meanwhile.
      await member.call("Lease", "leaseRevoke", { ID }).catch(() => {});
    }
    await member.call("KV", "deleteRange", ALL_KEYS);
    for (const lease of leases) await member.call("Lease", "leaseGrant", lease);
    for (const key of keys) await member.call("KV", "put", key);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    const { member } = this.#server;
    const action = isReadOnly ? ACTIVATE : DEACTIVATE;
    await member.call("Maintenance", "alarm", {
      action,
      memberID: member.node.id,
      alarm: NO_SPACE,
    });
  }

  /** A proposal without effect is applied after the revocations of expired leases. */
  async afterJump(): Promise<void> {
    await this.#server.member.call("Maintenance", "alarm", { action: DEACTIVATE });
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}

/** Leases follow the monotonic time, which must therefore freeze with the date. */
function leaseClock(clock: TestClock): Clock {
  return {
    now: () => clock.now(),
    monotonic: () => clock.elapsed(),
    after: (delayMs, run) => clock.after(delayMs, run),
    every: (intervalMs, run) => clock.every(intervalMs, run),
  };
}

const urlOf = (port: number) => `http://${HOSTNAME}:${port}`;

await runThread<EtcdData>(ETCD, {
  initialData: () => Promise.resolve({ leases: [], keys: [] }),
  async start(data, clock, port) {
    const server = await EtcdServer.start({
      ...workerData.password && { password: workerData.password },
      port: 0,
      clock: leaseClock(clock),
      advertiseClientUrls: [urlOf(port)],
    });
    if (data.backup) server.member.adopt(data.backup);
    return new EtcdBackend(server);
  },
});
