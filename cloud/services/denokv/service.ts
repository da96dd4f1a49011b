import { ShardedCluster } from "../../../servers/denokv/mod.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import { CLUSTER_SHAPE } from "./_cluster.ts";
import { driver, type Entries, type OpenKv, type ShardedServiceOptions } from "./driver.ts";
import { type OpenSharded, shardedPage } from "./page.ts";

export type { ShardedServiceOptions };

/**
 * A service with a sharded store of four nodes, in the folder `sharded` of the data folder, and a page
 * in the console. Its port leads to a node that runs. The access token is the stack's password, or
 * `groundwork` without one.
 */
export function shardedService(options: ShardedServiceOptions = {}): Service {
  return new ShardedService(driver, options);
}

class ShardedService extends DriverService<ShardedServiceOptions, Entries, OpenKv> {
  readonly page: ConsolePage = shardedPage(() => {
    const sharded = this.server?.sharded;
    const demonstration = () => this.#demonstration ??= startDemonstration();
    return sharded && { ...sharded, url: this.endpoints[0]?.url ?? "", demonstration };
  });
  #demonstration: ReturnType<typeof startDemonstration> | undefined;

  protected override async close(): Promise<void> {
    const demonstration = this.#demonstration;
    this.#demonstration = undefined;
    await super.close();
    await (await demonstration?.catch(() => {}))?.disposeAsync();
  }
}

/** Starts a temporary cluster, which the console may fill and whose stores it may stop. */
async function startDemonstration(): Promise<OpenSharded & AsyncDisposableStack> {
  await using parts = new AsyncDisposableStack();
  const path = await Deno.makeTempDir({ prefix: "groundwork-" });
  parts.defer(() => Deno.remove(path, { recursive: true }));
  const options = { path, ...CLUSTER_SHAPE, token: crypto.randomUUID() };
  const cluster = parts.use(await ShardedCluster.start(options));
  const client = parts.use(await cluster.connect());
  return Object.assign(parts.move(), { cluster, client, url: "" });
}
