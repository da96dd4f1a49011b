import { messageOf } from "../../_internal/message_of.ts";
import { preciseNow } from "../../_internal/time.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import type { DataAnswer, DataRequest } from "./preload/run_folder.ts";
import { nameOf, type WorkerForks } from "./worker_forks.ts";

/** The kinds of storage that end with their container. */
const PASSING_STORAGE = ["anonymous", "tmpfs"];

/** Returns what is needed to control a container's server. A host with data in folders has no such function. */
export type Describe = (container: HostedContainer) => Descriptor;

/** A worker's containers at the start of a test file, and what the file has done with them. */
interface Checkpoint {
  readonly takenMs: number;
  /** The forks that the worker had, each with the reason if its server could not keep its state. */
  readonly forks: Map<HostedContainer, string | undefined>;
  /** The containers that the file has started and used. */
  readonly started: Set<HostedContainer>;
  /** Why a rollback would not bring back all that the file began with. */
  obstacle?: string | undefined;
}

/** Keeps each worker's data as it was at the start of its current test file, for a second try. */
export class Checkpoints {
  readonly #forks: WorkerForks;
  readonly #describe: Describe | undefined;
  readonly #latest = new Map<string, Checkpoint>();

  constructor(forks: WorkerForks, describe: Describe | undefined) {
    this.#forks = forks;
    this.#describe = describe;
  }

  async answer({ worker, step }: DataRequest): Promise<DataAnswer> {
    try {
      if (step === "checkpoint") await this.#take(worker);
      if (step === "rollBack") await this.#rollBack(worker);
      return step === "checkRollBack" ? { refusal: this.#latest.get(worker)?.obstacle } : {};
    } catch (error) {
      return { refusal: messageOf(error) };
    }
  }

  /** Notes that a worker is about to use its own container for an original: a fork, or the original itself. */
  noteUse(worker: string, original: HostedContainer, own: HostedContainer): void {
    const checkpoint = this.#latest.get(worker);
    if (checkpoint === undefined) return;

    if (own !== original) {
      checkpoint.obstacle ??= checkpoint.forks.get(own);
    } else if (own.record.createdMs < checkpoint.takenMs) {
      checkpoint.obstacle ??= `an earlier file started ${nameOf(own)}`;
    } else if (!PASSING_STORAGE.includes(own.spec.server!.storage.type)) {
      checkpoint.obstacle ??= `the data of ${nameOf(own)} outlives its container`;
    } else {
      checkpoint.started.add(own);
    }
  }

  async #take(worker: string): Promise<void> {
    const checkpoint: Checkpoint = { takenMs: preciseNow(), forks: new Map(), started: new Set() };
    this.#latest.set(worker, checkpoint);

    const forks = [...(await this.#forks.forksOf(worker)).values()];
    await Promise.all(
      forks.map(async (fork) => checkpoint.forks.set(fork, await this.#save(fork))),
    );
  }

  /** Returns the reason if a fork's state cannot be kept. That matters only if the file uses the fork. */
  async #save(fork: HostedContainer): Promise<string | undefined> {
    if (this.#describe === undefined) return "a container is too slow to copy before each file";
    return await send(this.#describe(fork), { name: "checkpoint" }).then(
      () => undefined,
      messageOf,
    );
  }

  async #rollBack(worker: string): Promise<void> {
    // A host that the file itself has started has no checkpoint.
    const { forks: earlier, started = [] } = this.#latest.get(worker) ?? {};

    const steps = [...await this.#forks.forksOf(worker)].map(async ([original, fork]) => {
      if (!earlier?.has(fork)) await this.#forks.discard(worker, original);
      else if (earlier.get(fork) === undefined) {
        await send(this.#describe!(fork), { name: "rollBack" });
      }
    });
    const removals = [...started].map((container) => container.remove({ isForced: true }));
    await Promise.all([...steps, ...removals]);
  }
}
