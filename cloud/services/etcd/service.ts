import { LocalCluster } from "../../../servers/etcd/mod.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import { driver, type EtcdData, type OpenEtcd, type RaftServiceOptions, TIMING } from "./driver.ts";
import { MessageCounts } from "./_message_counts.ts";
import { type OpenRaft, raftPage } from "./page.ts";

export type { RaftServiceOptions };

/**
 * A service that runs a replicated store of three nodes, with etcd's API on one port. Clients give the stack's
 * password with any user name. Its page in the console shows the nodes, and stops and partitions them.
 */
export function raftService(options: RaftServiceOptions = {}): Service {
  return new RaftService(driver, options);
}

class RaftService extends DriverService<RaftServiceOptions, EtcdData, OpenEtcd> {
  readonly page: ConsolePage = raftPage(
    () => {
      const { cluster, messages } = this.server ?? {};
      return cluster && { cluster, messages: messages!, command: this.endpoints[0]?.command ?? "" };
    },
    () => this.#demonstration ??= startDemonstration(),
  );
  #demonstration: Promise<OpenRaft & AsyncDisposable> | undefined;

  protected override async close(): Promise<void> {
    const demonstration = this.#demonstration;
    this.#demonstration = undefined;
    await super.close();
    await (await demonstration?.catch(() => {}))?.[Symbol.asyncDispose]();
  }
}

/** Starts a temporary cluster, whose nodes the console may stop. */
async function startDemonstration(): Promise<OpenRaft & AsyncDisposable> {
  const messages = new MessageCounts();
  const dataDir = await Deno.makeTempDir({ prefix: "groundwork-" });
  const cluster = await LocalCluster.start({
    ...TIMING,
    dataDir,
    onMessage: (from, to, kind) => messages.add(from, to, kind),
  });
  const dispose = () => cluster.close().then(() => Deno.remove(dataDir, { recursive: true }));
  return { cluster, messages, command: "", [Symbol.asyncDispose]: dispose };
}
