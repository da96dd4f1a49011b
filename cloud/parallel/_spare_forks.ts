import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { isAlive } from "./preload/is_alive.ts";

interface Spare {
  /** The version of the original when the copy began. */
  readonly version: string;
  /** Resolves to `undefined` if the copy has failed. */
  readonly fork: Promise<HostedContainer | undefined>;
}

/** The operations that spare forks need. */
export interface ForkMaker {
  fork(worker: string, original: HostedContainer): Promise<HostedContainer>;
  remove(fork: HostedContainer): Promise<void>;
  /** Returns a text that changes with an original's data, or `undefined` if that may change unseen. */
  versionOf(original: HostedContainer): string | undefined;
}

/**
 * Forks that are made before their workers need them. A spare serves only while its original is unchanged, so it
 * equals a fork made at the first connection. An unused spare stays for the worker's later files.
 */
export class SpareForks {
  readonly #maker: ForkMaker;
  readonly #spares = new Map<HostedContainer, Map<string, Spare>>();
  #givenUp: Promise<boolean> | undefined;

  constructor(maker: ForkMaker) {
    this.#maker = maker;
  }

  /** Resolves when a worker has a spare, or cannot get one. */
  async prepare(worker: string, original: HostedContainer): Promise<void> {
    const version = this.#maker.versionOf(original);
    if (version === undefined || this.#givenUp !== undefined) return;

    const spares = getOrInsert(this.#spares, original, () => new Map<string, Spare>());
    const spare = getOrInsert(spares, worker, () => ({
      version,
      // A worker that needs the fork tries again, and then hears why it fails.
      fork: this.#maker.fork(worker, original).catch(() => undefined),
    }));
    const ended = [...spares.keys()].filter((name) => !isAlive(name));
    await Promise.all([spare.fork, ...ended.map((name) => this.#remove(name, original))]);
  }

  /** Hands over a worker's spare, if it has one that still equals the original. */
  async take(worker: string, original: HostedContainer): Promise<HostedContainer | undefined> {
    const spare = this.#spares.get(original)?.get(worker);
    if (spare === undefined) return undefined;
    if (spare.version !== this.#maker.versionOf(original)) {
      await this.#remove(worker, original);
      return undefined;
    }

    this.#spares.get(original)!.delete(worker);
    return await spare.fork;
  }

  async removeAllOf(original: HostedContainer): Promise<void> {
    const workers = [...this.#spares.get(original)?.keys() ?? []];
    const removals = workers.map((worker) => this.#remove(worker, original));
    this.#spares.delete(original);
    await Promise.all(removals);
  }

  /** Removes all spares, and makes no more. Tells whether there were any. */
  giveUp(): Promise<boolean> {
    return this.#givenUp ??= this.#removeAll();
  }

  async #removeAll(): Promise<boolean> {
    const hadSpares = [...this.#spares.values()].some(({ size }) => size > 0);
    await Promise.all([...this.#spares.keys()].map((original) => this.removeAllOf(original)));
    return hadSpares;
  }

  async #remove(worker: string, original: HostedContainer): Promise<void> {
    const spares = this.#spares.get(original)!;
    const spare = spares.get(worker)!;
    spares.delete(worker);

    const fork = await spare.fork;
    if (fork !== undefined) await this.#maker.remove(fork);
  }
}
