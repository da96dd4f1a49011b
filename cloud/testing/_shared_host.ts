/** The host of a test run: servers in memory, and the set-up containers of a Compose file. */
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ContainerSpec, describeAddress } from "../host/container_spec.ts";
import { Host } from "../host/host.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import type { ServiceFailure } from "../host/project_operations.ts";
import { withPublishedPorts } from "../host/published_ports.ts";
import { secondPortOf, withoutSecondPort } from "../host/second_port.ts";
import { startInOrder } from "../host/start_in_order.ts";
import type { RunSettings } from "../parallel/preload/run_folder.ts";
import { Switchboard } from "../parallel/switchboard.ts";
import { threadCountFor } from "../parallel/worker_forks.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import { openControlPort } from "../drivers/control_port.ts";
import { removeAfterKill, waitForGuard } from "../drivers/remove_after_kill.ts";
import { MemoryServers } from "./_memory_servers.ts";
import { type Descriptors, envOf, readShared } from "./shared.ts";
import { specOfWanted, type Wanted } from "./_wanted.ts";

/** Running services, and the environment variables that lead to them. */
export interface SharedServices {
  servers: Descriptors;
  env: Record<string, string>;
  /** Sentences about what set-ups have left undone. They have been printed once. */
  missing?: readonly string[];
  /**
   * Starts a service anew on the same ports, and resolves to whether that worked. If not, the workers get its
   * error until the next restart.
   */
  restart(service: Wanted): Promise<boolean>;
  stop(): Promise<void>;
}

/** Returns the error of a start as the user's own code or the server has thrown it, with its place in the file. */
function explain(failure: ServiceFailure, wanted: readonly Wanted[]): unknown {
  const service = wanted.find((one) => (one.server?.service ?? one.key) === failure.service);
  if (service === undefined) return failure;

  const { cause } = failure;
  const { server } = service;
  if (server !== undefined && cause instanceof Error) {
    cause.message = `${server.place()}: ${server.service}: ${cause.message}`;
  }
  return cause;
}

/** In a parallel run, clients get the host's port of a server, and not the server's own. */
function behindHost(spec: ContainerSpec): ContainerSpec {
  const server = spec.server!;
  const { port = 0, ...settings } = server.settings;
  const main = { target: server.targets[server.mainPort]!, port: port as number };
  const published = [main, secondPortOf(server) ?? [], spec.published].flat();
  const hidden = withoutSecondPort({ ...server, settings });
  return { ...spec, published, server: withPublishedPorts(hidden, published) };
}

function addressOf(container: HostedContainer, { definition }: Wanted): Partial<Descriptor> {
  const [port, next] = container.ports.map(({ port }) => port);
  if (port === undefined || container.gatekeeper === undefined) return {};
  const secondPort = secondPortOf(container.spec.server!) && next;

  // A restart keeps the port.
  container.update({ ...container.spec, published: container.ports });
  return {
    port,
    ...secondPort && { secondPort },
    ...describeAddress(definition, { settings: container.spec.server!.settings }, port, secondPort),
  };
}

/**
 * Starts services, each after those that it depends on. If one fails, the others are stopped.
 *
 * @param others The set-up containers of a Compose file, and the further nodes of its clusters.
 * @param parallel The run whose workers get forks of them.
 */
export async function startShared(
  wanted: readonly Wanted[],
  others: readonly ContainerSpec[] = [],
  parallel?: RunSettings,
): Promise<SharedServices> {
  const filesFolder = join(tmpdir(), `groundwork-files-${crypto.randomUUID()}`);
  const memory = new MemoryServers();
  const gatekeeper = parallel &&
    ((host: Host) => new Switchboard(host, parallel, (fork) => memory.descriptorOf(fork)));
  const host = new Host({ filesFolder, inMemory: memory, gatekeeper });
  const specs = wanted.map(specOfWanted).map((spec) => parallel ? behindHost(spec) : spec);
  const containers = specs.map((spec) => host.create(spec));
  const jobs = others.map((spec) => host.create(spec)).filter(({ spec }) => !spec.server);
  const refusals = new Map<Wanted, () => Promise<void>>();
  const missing: string[] = [];

  const guard = jobs.length > 0 ? removeAfterKill(filesFolder) : undefined;
  const stop = async (): Promise<void> => {
    await Promise.all([host.close(), ...[...refusals.values()].map((end) => end())]);
    rmSync(filesFolder, { recursive: true, force: true });
    guard?.[Symbol.dispose]();
    await waitForGuard();
  };
  const start = async (servers: readonly HostedContainer[], all: readonly HostedContainer[]) => {
    await startInOrder(all, { spared: new Set() }, {
      tell(event) {
        if (event.type !== "note") return;
        console.error(event.text);
        if (event.isLast) missing.push(event.text);
      },
      signal: new AbortController().signal,
    });
    // Forks and resets begin with what the set-up containers have made.
    for (const server of all.some(({ setUp }) => setUp) ? servers : []) {
      await send(memory.descriptorOf(server), { name: "keepAsBaseline" });
    }
  };

  await start(containers, host.containers()).catch(async (failure) => {
    await stop();
    throw explain(failure, wanted);
  });
  for (const container of parallel ? containers : []) {
    memory.prepareThreads(container, threadCountFor(parallel!.workers) - 1);
  }

  const servers: Descriptors = {};
  for (const [index, service] of wanted.entries()) {
    const { key, server } = service;
    const container = containers[index]!;
    const compose = server && { service: server.service, variables: server.variables };
    servers[key] = {
      ...memory.descriptorOf(container),
      ...addressOf(container, service),
      ...compose && { compose },
    };
  }

  const restart = async (service: Wanted): Promise<boolean> => {
    const container = containers[wanted.indexOf(service)]!;
    await Promise.all([container.stop(), refusals.get(service)?.()]);
    refusals.delete(service);
    try {
      await start([container], [container, ...jobs]);
      return true;
    } catch (failure) {
      const refuse = () => Promise.reject((failure as Error).cause);
      refusals.set(service, (await openControlPort(refuse, servers[service.key])).close);
      return false;
    }
  };
  // Those of an enclosing `groundwork run` stay in reach.
  return { servers, env: envOf({ ...readShared(), ...servers }), missing, restart, stop };
}
