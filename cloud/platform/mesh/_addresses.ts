/**
 * The addresses at which replicas reach applications. Containers get an IP address for each application. Processes
 * get a loopback port, which must survive a restart of the node, as they do:
 *
 *     ports.json    {"version":1,"ports":{"APP":PORT,"APP:FURTHER_PORT":PORT}}
 */
import { createHash } from "node:crypto";
import { join } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { startOnFreePort } from "../../../_internal/net/free_port.ts";
import type { ContainerNetwork, Route, Target } from "../contract.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { readSpared, writeSpared } from "../spared_file.ts";
import type { Forwarding, Ports } from "./ports.ts";

const LOOPBACK = "127.0.0.1";
/** Below the ports of replicas, and those that systems give to outgoing connections. */
const FIRST_PORT = 12_400, PORT_COUNT = 3_000;

export interface Addresses {
  /** Why an application has no address, or not its old one. */
  readonly problems: readonly string[];
  /** The address that stands for each application in containers. */
  readonly byApp?: ReadonlyMap<string, string>;
  /** Returns a forwarding for each port of each route. */
  assign(routes: readonly Route[]): Promise<Forwarding[]>;
}

/** Returns the ports that an application's replicas have opened without declaring them. */
export function foundTargets({ endpoints, networks }: Route): Target[] {
  const found = networks ? endpoints.flatMap(({ found }) => found?.targets ?? []) : [];
  return [...new Set(found)].sort();
}

export class ContainerAddresses implements Addresses {
  problems: readonly string[] = [];
  readonly #network: ContainerNetwork;
  byApp = new Map<string, string>();

  constructor(network: ContainerNetwork) {
    this.#network = network;
  }

  async assign(routes: readonly Route[]): Promise<Forwarding[]> {
    const known = new Map<string, string>(), problems: string[] = [], all: Forwarding[] = [];
    const present = routes.map(({ app }) => app);
    for (const route of routes) {
      const { app, targets } = route;
      try {
        const hostname = this.byApp.get(app) ?? await this.#network.addressFor(app, present);
        known.set(app, hostname);
        all.push(
          ...[...new Set([...targets, ...foundTargets(route)])].map((target) => ({
            hostname,
            port: Number.parseInt(`${target}`),
            app,
            target: target === targets[0] ? undefined : target,
            isInner: true,
          })),
        );
      } catch (error) {
        problems.push(`Containers have no address for ${app}: ${(error as Error).message}`);
      }
    }
    this.byApp = known;
    this.problems = problems;
    return all;
  }
}

export class LoopbackAddresses implements Addresses {
  readonly #folder: string;
  readonly #ports: Ports;
  /** With those of removed applications, which may return while their callers still run. The oldest come first. */
  readonly #assigned: Map<string, number>;
  readonly #moved = new Map<string, string>();
  #open = new Set<string>();
  #failures: string[] = [];
  #isSaved = true;

  constructor(folder: string, ports: Ports) {
    this.#folder = folder;
    this.#ports = ports;
    this.#assigned = readPorts(join(folder, "ports.json"));
  }

  get problems(): string[] {
    return [
      ...this.#failures,
      ...[...this.#moved].filter(([name]) => this.#open.has(name)).map(([, text]) => text),
    ];
  }

  async assign(routes: readonly Route[]): Promise<Forwarding[]> {
    const open = new Set<string>(), failures: string[] = [], all: Forwarding[] = [];
    for (const { app, targets } of routes) {
      for (const target of targets.map((port, index) => index === 0 ? undefined : port)) {
        const name = target === undefined ? app : `${app}:${target}`;
        try {
          if (!this.#open.has(name)) await this.#openFor(name);
          open.add(name);
          all.push({ hostname: LOOPBACK, port: this.#assigned.get(name)!, app, target });
        } catch (error) {
          failures.push(`Other applications cannot reach ${name}. ${(error as Error).message}`);
        }
      }
    }
    this.#open = open;
    try {
      this.#save();
    } catch (error) {
      failures.push(`Cannot save the applications' ports: ${(error as Error).message}`);
    }
    this.#failures = failures;
    return all;
  }

  async #openFor(name: string): Promise<void> {
    const before = this.#assigned.get(name);
    // Nodes that share a machine must not all begin at the same port.
    const hash = createHash("sha256").update(`${this.#folder}\n${name}`).digest().readUInt32BE();
    const others = new Set(this.#assigned.values());
    others.delete(before!);
    const port = await startOnFreePort(before ?? FIRST_PORT + hash % PORT_COUNT, async (port) => {
      if (others.has(port)) throw new Error(`Port ${port} is that of another application`);
      await this.#ports.open({ hostname: LOOPBACK, port });
      return port;
    }, { isTaken: () => true });
    if (port === before) return;
    this.#assigned.set(name, port);
    this.#isSaved = false;
    if (before === undefined) return;
    this.#moved.set(
      name,
      `Another program has taken port ${before} of ${name}: restart the applications that call it`,
    );
  }

  #save(): void {
    if (this.#isSaved) return;
    for (const name of this.#assigned.keys()) {
      if (this.#assigned.size > 2 * PLATFORM_LIMITS.applications && !this.#open.has(name)) {
        this.#assigned.delete(name);
      }
    }
    makePrivateFolder(this.#folder);
    const text = JSON.stringify({ version: 1, ports: Object.fromEntries(this.#assigned) });
    writeSpared(join(this.#folder, "ports.json"), text);
    this.#isSaved = true;
  }
}

/** Without the file, most applications find their old ports again by their hashes. */
function readPorts(path: string): Map<string, number> {
  try {
    const { version, ports } = readSpared<{ version: number; ports: object }>(path, "")!;
    return new Map(version === 1 ? Object.entries(ports) : []);
  } catch {
    return new Map();
  }
}
