/**
 * A node's place in the machine's container engine, which other nodes and `groundwork container` share. It is in
 * `containers.json`: `{ format: 1, name, subnet, apps }`. Its network has that random name, and its containers
 * and images begin with it. The subnet is a /20 of 10.128.0.0/9: containers have the lower half, and the node has an
 * address in the upper half for each of `apps`, by position.
 */
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { EngineClient } from "../../container/_engine_client.ts";
import { ContainerError } from "../../container/container_error.ts";
import { formatAddress, parseAddress } from "../../container/network/addresses.ts";
import { isLoopback } from "../cluster/_dial.ts";
import type { ContainerNetwork } from "../contract.ts";
import { textOf } from "./_files.ts";
import { unlessMissing } from "./_images.ts";

const FIRST = parseAddress("10.128.0.0"), SUBNETS = 2_048, SIZE = 4_096, MAX_APPS = SIZE / 2 - 1;

export class Bridge implements ContainerNetwork {
  readonly #path: string;
  readonly #isLoopback: boolean;
  readonly #state: { format: 1; name: string; subnet: number; apps: string[] };
  #client: Promise<EngineClient> | undefined;
  #isClosed = false;

  constructor(folder: string, host: string) {
    this.#isLoopback = isLoopback(host);
    this.#path = `${folder}/containers.json`;
    const text = textOf(this.#path), name = `platform-${crypto.randomUUID().slice(0, 8)}`;
    this.#state = text ? JSON.parse(text) : { format: 1, name, subnet: 0, apps: [] };
    if (this.#state.format !== 1) throw new Error(`A newer version has made ${this.#path}`);
    if (!text) this.#save();
  }

  #save(): void {
    replaceContents(this.#path, JSON.stringify(this.#state));
  }

  #address(offset: number): string {
    return formatAddress(FIRST + this.#state.subnet * SIZE + offset);
  }

  get name(): string {
    return this.#state.name;
  }

  get gateway(): string {
    return this.#address(1);
  }

  /** A container does not reach the machine's loopback address, but both reach the gateway. */
  get replicaHost(): string | undefined {
    return this.#isLoopback ? this.gateway : undefined;
  }

  async #createNetwork(client: EngineClient): Promise<void> {
    for (let tries = 1;; tries++) {
      const pool = { Subnet: `${this.#address(0)}/20`, IPRange: `${this.#address(0)}/21` };
      try {
        const json = { Name: this.name, IPAM: { Config: [pool] } };
        return await client.call("POST", "/networks/create", { json });
      } catch (error) {
        const isTaken = error instanceof ContainerError && error.code === "in_use";
        if (!isTaken || tries === SUBNETS) throw error;
        this.#state.subnet = (this.#state.subnet + 1) % SUBNETS;
        this.#save();
      }
    }
  }

  #add(client: EngineClient, address: string): Promise<void> {
    return client.call("POST", `/groundwork/networks/${this.name}/addresses`, {
      query: { address },
    });
  }

  async #connect(): Promise<EngineClient> {
    const client = await EngineClient.connect(undefined);
    try {
      const network = await client.call<object>("GET", `/networks/${this.name}`).catch(
        unlessMissing,
      );
      if (!network) await this.#createNetwork(client);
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
    const { apps } = this.#state;
    if (!apps.includes(app)) {
      // A cluster has far fewer applications than addresses, so some name is always gone.
      const isFull = apps.length === MAX_APPS;
      apps[isFull ? apps.findIndex((name) => !present.includes(name)) : apps.length] = app;
      this.#save();
    }
    const client = await this.client(), address = this.#address(SIZE / 2 + apps.indexOf(app));
    await this.#add(client, address);
    return address;
  }

  async close(keepsNetwork: boolean): Promise<void> {
    this.#isClosed = true;
    await using client = await this.#client?.catch(() => undefined);
    if (!keepsNetwork) await client?.call("DELETE", `/networks/${this.name}`).catch(() => {});
  }
}
