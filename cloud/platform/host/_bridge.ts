/**
 * A node's place in the machine's container engine, which other nodes and `groundwork containers` share. It is in
 * `containers.json`: `{ format: 1, name, apps }`. Its network has that random name, and its containers and images
 * begin with it. The subnet is from the engine's pools: containers have the lower half, and the node has an address in the
 * upper half for each of `apps`, by position.
 */
import { isLoopback } from "../../../_internal/net/address.ts";
import {
  ContainerError,
  EngineClient,
  formatAddress,
  nameServers,
  type Network,
  overlap,
  parseSubnet,
  sizeOf,
  type Subnet,
  subnetsOf,
} from "../../container/internal.ts";
import type { ContainerNetwork } from "../contract.ts";
import { readSpared, writeSpared } from "../spared_file.ts";
import { unlessMissing } from "./_images.ts";

const MAX_APPS = 2_047;

interface Info {
  DefaultAddressPools?: { Base: string; Size: number }[];
}

export class Bridge implements ContainerNetwork {
  readonly #path: string;
  readonly #isLoopback: boolean;
  readonly #state: { format: 1; name: string; apps: string[] };
  #subnet: Subnet | undefined;
  #client: Promise<EngineClient> | undefined;
  #isClosed = false;

  constructor(folder: string, host: string) {
    this.#isLoopback = isLoopback(host);
    this.#path = `${folder}/containers.json`;
    const advice =
      "Remove the node's containers, whose names begin with platform-, and delete the file";
    const name = `platform-${crypto.randomUUID().slice(0, 8)}`;
    this.#state = readSpared(this.#path, advice) ?? { format: 1, name, apps: [] };
    if (this.#state.format !== 1) throw new Error(`A newer version has made ${this.#path}`);
    this.#save();
  }

  #save(): void {
    writeSpared(this.#path, JSON.stringify(this.#state));
  }

  #address(offset: number): string {
    return formatAddress(this.#subnet!.first + offset);
  }

  get name(): string {
    return this.#state.name;
  }

  get gateway(): string {
    return this.#address(1);
  }

  get range(): string {
    return `${this.#address(0)}/${this.#subnet!.prefix}`;
  }

  /** A container does not reach the machine's loopback address, but both reach the gateway. */
  get replicaHost(): string | undefined {
    return this.#isLoopback ? this.gateway : undefined;
  }

  async #createNetwork(client: EngineClient, { first, prefix }: Subnet): Promise<void> {
    const start = formatAddress(first);
    const pool = { Subnet: `${start}/${prefix}`, IPRange: `${start}/${prefix + 1}` };
    await client.call("POST", "/networks/create", {
      json: { Name: this.name, IPAM: { Config: [pool] } },
    });
  }

  async #findNetwork(client: EngineClient): Promise<Subnet | undefined> {
    const network = await client.call<Network>("GET", `/networks/${this.name}`).catch(
      unlessMissing,
    );
    return network && parseSubnet(network.IPAM.Config[0]!.Subnet);
  }

  /** Keeps the network while containers use it. Otherwise it is made anew, since the machine's routes may have changed. */
  async #chooseSubnet(client: EngineClient): Promise<Subnet> {
    await client.call("DELETE", `/networks/${this.name}`).catch(() => {});
    const used = await this.#findNetwork(client);
    if (used) return used;
    // Not left to the engine, whose supervisor may be that of another build.
    const { DefaultAddressPools } = await client.call<Info>("GET", "/info");
    const pools = DefaultAddressPools?.map(({ Base, Size }) => ({ base: Base, size: Size }));
    const reserved = nameServers();
    // The first is for the engine's default network.
    for (const subnet of subnetsOf(pools).drop(1)) {
      if (reserved.some((server) => overlap(server, subnet))) continue;
      try {
        await this.#createNetwork(client, subnet);
        return subnet;
      } catch (error) {
        if (!(error instanceof ContainerError && error.code === "in_use")) throw error;
      }
    }
    throw new Error(
      "Cannot find a free subnet for the node: set default-address-pools in the containers' daemon.json",
    );
  }

  #add(client: EngineClient, address: string): Promise<void> {
    return client.call("POST", `/groundwork/networks/${this.name}/addresses`, {
      query: { address },
    });
  }

  async #connect(): Promise<EngineClient> {
    const client = await EngineClient.connect(undefined);
    try {
      this.#subnet ??= await this.#chooseSubnet(client);
      if (!await this.#findNetwork(client)) await this.#createNetwork(client, this.#subnet);
      await this.#add(client, this.gateway);
    } catch (error) {
      await client[Symbol.asyncDispose]();
      throw error;
    }
    // A new supervisor takes the bridge down unless it has a client.
    client.ended().then(async () => {
      if (this.#isClosed) return;
      this.#client = undefined;
      await Promise.allSettled([client[Symbol.asyncDispose](), this.client()]);
    });
    return client;
  }

  client(): Promise<EngineClient> {
    if (this.#isClosed) return Promise.reject(new Error("The node is stopping"));
    return this.#client ??= this.#connect().catch((error) => {
      this.#client = undefined;
      throw error;
    });
  }

  async addressFor(app: string, present: readonly string[]): Promise<string> {
    const client = await this.client(), { apps } = this.#state;
    const half = sizeOf(this.#subnet!) / 2, room = Math.min(MAX_APPS, half - 1);
    // The subnet may be smaller than the last one.
    apps.splice(room);
    if (!apps.includes(app)) {
      const index = apps.length < room
        ? apps.length
        : apps.findIndex((name) => !present.includes(name));
      if (index < 0) {
        throw new Error(`its subnet has room for ${room} applications: see default-address-pools`);
      }
      apps[index] = app;
      this.#save();
    }
    const address = this.#address(half + apps.indexOf(app));
    await this.#add(client, address);
    return address;
  }

  async close(keepsNetwork: boolean): Promise<void> {
    this.#isClosed = true;
    await using client = await this.#client?.catch(() => undefined);
    if (!keepsNetwork) await client?.call("DELETE", `/networks/${this.name}`).catch(() => {});
  }
}
