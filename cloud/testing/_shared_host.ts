/** The host of a test run: servers in memory, and the set-up containers of a Compose file. */
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ContainerSpec } from "../host/container_spec.ts";
import { Host } from "../host/host.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import type { ServiceFailure } from "../host/project_operations.ts";
import { startInOrder } from "../host/_start_in_order.ts";
import { send } from "./control.ts";
import { MemoryServers } from "./_memory_servers.ts";
import { type Descriptors, envOf, readShared } from "./_shared.ts";
import { specOfWanted, type Wanted } from "./_wanted.ts";

/** A URL, so that a run in which all goes well loads no listener. */
const FAILED_RESTART = new URL("./_failed_restart.ts", import.meta.url);

/** Running services, and the environment variables that lead to them. */
export interface SharedServices {
  servers: Descriptors;
  env: Record<string, string>;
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

/**
 * Starts services, each after those that it depends on. If one fails, the others are stopped.
 *
 * @param others The set-up containers of a Compose file, and the further nodes of its clusters.
 */
export async function startShared(
  wanted: readonly Wanted[],
  others: readonly ContainerSpec[] = [],
): Promise<SharedServices> {
  const filesFolder = join(tmpdir(), `groundwork-files-${crypto.randomUUID()}`);
  const memory = new MemoryServers();
  const host = new Host({ filesFolder, inMemory: memory });
  const containers = wanted.map((service) => host.create(specOfWanted(service)));
  const jobs = others.map((spec) => host.create(spec)).filter(({ spec }) => !spec.server);
  const refusals = new Map<Wanted, () => Promise<void>>();

  const stop = async (): Promise<void> => {
    await Promise.all([host.close(), ...[...refusals.values()].map((end) => end())]);
    rmSync(filesFolder, { recursive: true, force: true });
  };
  const start = async (servers: readonly HostedContainer[], all: readonly HostedContainer[]) => {
    await startInOrder(all, { spared: new Set() }, {
      tell: (event) => event.type === "note" && console.error(event.text),
      signal: new AbortController().signal,
    });
    // Forks and resets begin with what the set-up containers have made.
    for (const server of jobs.length > 0 ? servers : []) {
      await send(memory.descriptorOf(server), { name: "keepAsBaseline" });
    }
  };

  await start(containers, host.containers()).catch(async (failure) => {
    await stop();
    throw explain(failure, wanted);
  });
  const servers: Descriptors = {};
  for (const [index, { key, server }] of wanted.entries()) {
    const compose = server && { service: server.service, variables: server.variables };
    servers[key] = { ...memory.descriptorOf(containers[index]!), ...compose && { compose } };
  }

  const restart = async (service: Wanted): Promise<boolean> => {
    const container = containers[wanted.indexOf(service)]!;
    await Promise.all([container.stop(), refusals.get(service)?.()]);
    refusals.delete(service);
    try {
      await start([container], [container, ...jobs]);
      return true;
    } catch (failure) {
      const { refuseCommands } = await import(FAILED_RESTART.href);
      refusals.set(service, await refuseCommands(servers[service.key]!, (failure as Error).cause));
      return false;
    }
  };
  // Those of an enclosing `groundwork run` stay in reach.
  return { servers, env: envOf({ ...readShared(), ...servers }), restart, stop };
}
