/** The way from a node's containers to the etcd members on its loopback address. */
import { hostnameOf, isLoopback } from "../../_internal/net/address.ts";
import { dial } from "../../_internal/net/dial.ts";
import { ANY_NODE } from "./cluster/dial.ts";
import type { ContainerNetwork, Member } from "./contract.ts";
import { Ports } from "./mesh/ports.ts";
import { splice } from "../../_internal/net/splice.ts";

export class Discovery {
  readonly #member: Pick<Member, "discoveryEnv">;
  readonly #network: ContainerNetwork | undefined;
  /** The same ports on the gateway. TLS passes through, so etcd still checks the replica's certificate. */
  readonly #ports = new Ports(async (client, { app: hostname, port }) => {
    await splice(client, await dial({ hostname, port }));
  });
  #isClosed = false;

  constructor(member: Pick<Member, "discoveryEnv">, network: ContainerNetwork | undefined) {
    this.#member = member;
    this.#network = network;
  }

  /** Returns the `DISCOVERY_` variables, once replicas can reach the endpoints in them. */
  async variables(): Promise<Readonly<Record<string, string>>> {
    const env = this.#member.discoveryEnv, hostname = this.#network?.gateway;
    // An existing etcd gives replicas no certificate, and may trust all that comes from its own machine.
    if (hostname === undefined || env.DISCOVERY_CERT === undefined || this.#isClosed) return env;
    const urls = env.DISCOVERY_ENDPOINTS!.split(",").filter(Boolean).map((url) => new URL(url));
    const local = urls.filter((url) => isLoopback(hostnameOf(url)));
    await this.#ports.set(
      local.map((url) => ({ hostname, port: +url.port, app: hostnameOf(url), target: undefined })),
    );
    // Every node's certificate has this name, which in a container stands for the gateway.
    for (const url of local) url.hostname = ANY_NODE;
    return { ...env, DISCOVERY_ENDPOINTS: urls.map(({ origin }) => origin).join() };
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#ports.close();
  }
}
