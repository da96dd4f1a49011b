import { availableParallelism } from "node:os";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Host } from "../host/host.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { tellRun } from "../drivers/refusals.ts";
import type { OriginalVersions } from "./_original_versions.ts";
import { isAlive } from "./preload/is_alive.ts";
import type { RunFolder } from "./preload/run_folder.ts";
import { SpareForks } from "./_spare_forks.ts";
import type { Workers } from "./_workers.ts";

/** Nearly every suite that declares these uses them. Other servers get spare forks once they have had a client. */
const EXPECTED_KINDS = ["postgres", "redis"];

interface Fork {
  readonly generation: string;
  readonly container: Promise<HostedContainer>;
}

export function nameOf({ spec }: HostedContainer): string {
  return spec.service ?? spec.name;
}

/** Returns how many threads the forks of a server are spread over. */
export function threadCountFor(workers: number): number {
  return Math.min(workers, availableParallelism());
}

/** The containers that each worker has in place of those that they would share. */
export class WorkerForks {
  readonly #host: Host;
  readonly #folder: RunFolder;
  readonly #workers: Workers;
  readonly #versions: OriginalVersions;
  readonly #spares: SpareForks;
  readonly #threadCount: number;
  readonly #forks = new Map<HostedContainer, Map<string, Fork>>();
  /** The first worker that has used a container which a test has started. */
  readonly #owners = new WeakMap<HostedContainer, string>();
  /** The worker that has taken each fork. */
  readonly #takers = new Map<HostedContainer, string>();
  /** The forks of each original that workers have used, also those that have been removed since. */
  readonly #used = new Map<HostedContainer, Set<HostedContainer>>();
  #count = 0;

  constructor(
    host: Host,
    folder: RunFolder,
    workers: Workers,
    versions: OriginalVersions,
    threadCount: number,
  ) {
    this.#host = host;
    this.#folder = folder;
    this.#workers = workers;
    this.#versions = versions;
    this.#threadCount = threadCount;
    this.#spares = new SpareForks({
      fork: (worker, original) => this.#fork(worker, original),
      remove: (fork) => this.#removeContainer(fork),
      versionOf: (original) => versions.versionOf(original),
    });
  }

  /** Makes the forks that a worker lacks and is likely to need, so that no test has to wait for them. */
  async prepare(worker: string, originals: readonly HostedContainer[]): Promise<void> {
    const state = this.#workers.stateOf(worker);
    if (state === undefined) return;

    const missing = originals.filter((original) => {
      const { kind, links } = original.spec.server!;
      const forks = this.#forks.get(original);
      const canFork = original.record.createdMs <= state.sinceMs && links.length === 0;
      const isLikely = EXPECTED_KINDS.includes(kind) || forks !== undefined ||
        this.#versions.isUsed(original);
      return canFork && isLikely && forks?.get(worker)?.generation !== state.generation;
    });
    if (missing.length === 0) return;

    const startMs = systemClock.monotonic();
    await Promise.all(missing.map((original) => this.#spares.prepare(worker, original)));
    this.#folder.record({
      type: "forkWait",
      worker,
      durationMs: systemClock.monotonic() - startMs,
    });
  }

  /**
   * Returns a worker's container: its fork, with the original's data at its first use, or the
   * original if a test has started that.
   *
   * @throws {Error} If the worker can have neither.
   */
  async containerFor(worker: string, original: HostedContainer): Promise<HostedContainer> {
    const state = this.#workers.stateOf(worker);
    if (state !== undefined && original.record.createdMs > state.sinceMs) {
      return this.#claim(worker, original);
    }
    if (original.spec.server!.links.length > 0) {
      this.#noteFailure();
      throw new Error(
        `Cannot fork ${nameOf(original)}: its forks would share the services it dials`,
      );
    }

    const forks = getOrInsert(this.#forks, original, () => new Map<string, Fork>());
    const earlier = forks.get(worker);
    // A worker's child may outlive it.
    const generation = state?.generation ?? earlier?.generation ?? "";
    if (earlier?.generation === generation) return await earlier.container;

    for (const [name, fork] of forks) {
      if (name !== worker && isAlive(name)) continue;
      forks.delete(name);
      void this.#remove(fork);
    }
    const container = this.#obtain(worker, original);
    forks.set(worker, { generation, container });
    try {
      return await container;
    } catch (error) {
      // The next connection tries again.
      if (forks.get(worker)?.container === container) forks.delete(worker);
      this.#noteFailure();
      throw error;
    }
  }

  /** Lists the forks that have the tests' data, or had it until a later fork replaced them. */
  listUsed(original: HostedContainer): HostedContainer[] {
    return [...this.#used.get(original) ?? []];
  }

  /** Returns the worker whose fork listens on a port. */
  findWorkerAt(port: number): string | undefined {
    for (const [fork, worker] of this.#takers) {
      const targets = Object.values(fork.spec.server!.targets);
      if (targets.some((target) => fork.findPort(target) === port)) return worker;
    }
    return undefined;
  }

  /** Tells whether workers that run now have, or would get, forks of a container. */
  isForkedNow({ record }: HostedContainer): boolean {
    return this.#workers.running().some((worker) =>
      record.createdMs <= (this.#workers.stateOf(worker)?.sinceMs ?? 0)
    );
  }

  /** Returns the forks that a worker has and would use now, by their originals. */
  async forksOf(worker: string): Promise<Map<HostedContainer, HostedContainer>> {
    const generation = this.#workers.stateOf(worker)?.generation;
    const found = new Map<HostedContainer, HostedContainer>();
    for (const [original, forks] of this.#forks) {
      const fork = forks.get(worker);
      if (fork === undefined || fork.generation !== generation) continue;
      // Whoever has asked for a fork that failed has been told why.
      const container = await fork.container.catch(() => undefined);
      if (container !== undefined) found.set(original, container);
    }
    return found;
  }

  /** Removes a worker's fork of a container. Its next use makes a new one. */
  async discard(worker: string, original: HostedContainer): Promise<void> {
    const fork = this.#forks.get(original)?.get(worker);
    this.#forks.get(original)?.delete(worker);
    const container = await fork?.container.catch(() => undefined);
    if (container === undefined) return;

    this.#used.get(original)?.delete(container);
    await this.#removeContainer(container);
  }

  async removeForksOf(original: HostedContainer): Promise<void> {
    const forks = [...this.#forks.get(original)?.values() ?? []];
    this.#forks.delete(original);
    this.#used.delete(original);
    await Promise.all([
      this.#spares.removeAllOf(original),
      ...forks.map((fork) => this.#remove(fork)),
    ]);
  }

  #noteFailure(): void {
    this.#folder.record({ type: "forkFailure" });
    tellRun({ type: "knownCause" });
  }

  #claim(worker: string, container: HostedContainer): HostedContainer {
    const owner = this.#owners.get(container) ?? worker;
    if (owner !== worker && this.#workers.stateOf(owner) !== undefined) {
      throw new Error(
        `Two workers would share ${nameOf(container)}, which a test has started. ` +
          "Start it in a global set-up or before the runner, and each gets a fork",
      );
    }
    this.#owners.set(container, worker);
    return container;
  }

  async #obtain(worker: string, original: HostedContainer): Promise<HostedContainer> {
    const startMs = systemClock.monotonic();
    const fork = await this.#spares.take(worker, original) ??
      await this.#fork(worker, original).catch(async (error) => {
        // Spares that nobody needs may have taken the room.
        if (await this.#spares.giveUp()) return await this.#fork(worker, original);
        throw error;
      });
    this.#takers.set(fork, worker);
    getOrInsert(this.#used, original, () => new Set()).add(fork);

    const durationMs = systemClock.monotonic() - startMs;
    this.#folder.record({ type: "fork" });
    this.#folder.record({ type: "forkWait", worker, service: nameOf(original), durationMs });
    return fork;
  }

  async #fork(worker: string, original: HostedContainer): Promise<HostedContainer> {
    const thread = Number(worker.split(".")[1]) % this.#threadCount;
    const name = `${original.spec.name}-fork-${++this.#count}`;
    const fork = await this.#host.fork(original, name, thread);

    for (const { port } of fork.ports) this.#folder.write("listeners", `fork.${port}`, port);
    return fork;
  }

  async #remove({ container }: Fork): Promise<void> {
    // Whoever has asked for a fork that failed has been told why.
    const fork = await container.catch(() => undefined);
    if (fork !== undefined) await this.#removeContainer(fork);
  }

  async #removeContainer(fork: HostedContainer): Promise<void> {
    this.#takers.delete(fork);
    for (const { port } of fork.ports) this.#folder.remove("listeners", `fork.${port}`);
    await fork.remove({ isForced: true });
  }
}
