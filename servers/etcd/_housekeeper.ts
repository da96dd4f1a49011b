/** The leader's periodic work: it expires and checkpoints leases, and compacts. */
import type { Backend } from "./_backend.ts";

/** Leases in one batch of revocations or checkpoints. */
const BATCH_SIZE = 1000;

export class Housekeeper {
  readonly #backend: Backend;
  #isWorking = false;
  /** Revisions by the time at which they were the last, for compaction by age. */
  readonly #ages: { time: number; revision: number }[] = [];

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Starts the work that is due. Work that fails is still due at the next call. */
  run(): void {
    const { node } = this.#backend;
    if (node.leader !== node.id || this.#isWorking) return;
    this.#isWorking = true;
    this.#work().catch(() => {}).finally(() => this.#isWorking = false);
  }

  async #work(): Promise<void> {
    const backend = this.#backend;
    const { lessor, state, options } = backend;
    for (let expired; (expired = lessor.expired(BATCH_SIZE)).length > 0;) {
      await Promise.all(expired.map((ID) => backend.proposeAsLeader("leaseRevoke", { ID })));
    }
    const checkpoints = lessor.takeCheckpoints(options.leaseCheckpointMs ?? 300_000, BATCH_SIZE);
    if (checkpoints.length > 0) await backend.proposeAsLeader("leaseCheckpoint", { checkpoints });
    const revision = this.#revisionToCompact();
    if (revision > state.store.compactRevision) {
      await backend.proposeAsLeader("compaction", { revision: BigInt(revision) });
    }
  }

  #revisionToCompact(): number {
    const { autoCompaction } = this.#backend.options;
    const { revision, compactRevision } = this.#backend.state.store;
    if (autoCompaction === undefined) return 0;
    if ("revisions" in autoCompaction) {
      // In steps, since each goes through all keys.
      const target = revision - autoCompaction.revisions;
      return target - compactRevision > autoCompaction.revisions / 10 ? target : 0;
    }
    const now = this.#backend.clock.monotonic();
    const { ageMs } = autoCompaction;
    if (now - (this.#ages.at(-1)?.time ?? -Infinity) > ageMs / 10) {
      this.#ages.push({ time: now, revision });
    }
    const old = this.#ages.findLastIndex(({ time }) => now - time > ageMs);
    return old < 0 ? 0 : this.#ages.splice(0, old + 1).at(-1)!.revision;
  }
}
