/** The servers of a host whose data is in memory. Each has a thread, and further ones for the forks that ask. */
import { defined } from "../../_internal/defined.ts";
import type { ServerSpec } from "../host/container_spec.ts";
import type { Servers } from "../host/host.ts";
import type { HostedContainer, Run } from "../host/hosted_container.ts";
import { readyLinesOf } from "../host/ready_lines.ts";
import { secondPortOf } from "../host/second_port.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import { Handle } from "./_handle.ts";
import { startService, testableNamed } from "./start.ts";

/** The settings that have no flags, so that only an image or the run gives them. */
const WITHOUT_FLAG: readonly string[] = [
  "declared",
  "disabledApis",
  "hba",
  "initUser",
  "isRustFs",
  "requiresTls",
  "isCluster",
  "retentionBytes",
  "retentionDays",
  "routePrefix",
  "superuser",
  "tls",
];

function isRabbitMq({ targets }: ServerSpec): boolean {
  return "management" in targets;
}

export class MemoryServers implements Servers {
  /** The latest server of each container, also after its end. */
  readonly #servers = new WeakMap<HostedContainer, Descriptor>();
  readonly #forks = new WeakMap<HostedContainer, Handle>();
  /** Lets `rabbitmqctl` into the containers of RabbitMQ, and into their forks. */
  readonly #secret = crypto.randomUUID();

  /** Returns how a container's server is reached and controlled. It stays the same through restarts. */
  descriptorOf(container: HostedContainer): Descriptor {
    return this.#servers.get(container)!;
  }

  async run(container: HostedContainer): Promise<Run> {
    const server = container.spec.server!;
    const handle = this.#forks.get(container) ?? await this.#start(container, server);
    this.#forks.delete(container);
    this.#servers.set(container, Handle.descriptorOf(handle));
    for (const line of readyLinesOf(server, false)) container.log.writeLine(line);

    // One port speaks all of a server's protocols, unless its definition has a second one.
    const targets = [server.targets[server.mainPort]!, ...Object.values(server.targets)];
    const second = secondPortOf(server)?.target;
    const { port, secondPort } = Handle.descriptorOf(handle);
    return {
      ports: new Map(targets.map((target) => [target, target === second ? secondPort! : port])),
      ...isRabbitMq(server) && { secret: this.#secret },
      stop: () => handle.stop().then(() => 0),
    };
  }

  async copy(original: HostedContainer, copy: HostedContainer): Promise<void> {
    const thread = copy.spec.server!.thread ?? 0;
    const fork = await send(this.descriptorOf(original), { name: "fork", thread });
    this.#forks.set(copy, new Handle(fork!));
  }

  /**
   * Starts the further threads from 1 to `count` of a server that runs, and does not wait for them. From then
   * on the server also prepares its data for them while it is idle.
   */
  prepareThreads(container: HostedContainer, count: number): void {
    // A fork meets the same failure, and reports it.
    send(this.descriptorOf(container), { name: "prepareThreads", count }).catch(() => {});
  }

  async #start(container: HostedContainer, server: ServerSpec): Promise<Handle> {
    const { kind, authorityFile, installed } = server;
    const entries = Object.entries(server.settings);
    const others = Object.fromEntries(entries.filter(([name]) => !WITHOUT_FLAG.includes(name)));
    const flagless = Object.fromEntries(entries.filter(([name]) => WITHOUT_FLAG.includes(name)));
    const settings = { ...others, ...isRabbitMq(server) && { localSecret: this.#secret } };
    return await startService(testableNamed(kind), settings, kind, {
      installed: installed?.settings,
      takesAnySecret: true,
      predecessor: this.#servers.get(container),
      settings: {
        ...container.pathSettings(),
        ...defined(flagless),
        ...authorityFile && { tls: await container.ownCertificate() },
      },
    });
  }
}
