/** The proposals and reads of one group that wait for their outcome. Each kind goes to the core in batches. */
import { Deque } from "@std/data-structures";
import { type Entry, RaftError, type ReadState } from "../../raft/internal.ts";
import type { RaftCore } from "../../raft/protocol/mod.ts";

/** For all groups of a store together. */
const MAX_PROPOSED_BYTES = 64 * 2 ** 20;
const PROPOSAL_OVERHEAD_BYTES = 256;

export interface Proposal {
  readonly type: Entry["type"];
  readonly data: Uint8Array;
  index: number;
  term: number;
  resolve(result: unknown): void;
  reject(error: RaftError): void;
}

function dropped(reason: string): RaftError {
  return new RaftError("proposal_dropped", `The proposal was dropped: ${reason}`);
}

export class Proposals {
  readonly #budget: { bytes: number };
  #queued: Proposal[] = [];
  /** In the order of the log. */
  readonly #submitted = new Deque<Proposal>();

  constructor(budget: { bytes: number }) {
    this.#budget = budget;
  }

  add(type: Entry["type"], data: Uint8Array): Promise<unknown> {
    if (this.#budget.bytes > MAX_PROPOSED_BYTES) {
      return Promise.reject(dropped("too many others are waiting"));
    }
    this.#budget.bytes += data.length + PROPOSAL_OVERHEAD_BYTES;
    return new Promise((resolve, reject) => {
      this.#queued.push({ type, data, index: 0, term: 0, resolve, reject });
    });
  }

  #release(proposal: Proposal): Proposal {
    this.#budget.bytes -= proposal.data.length + PROPOSAL_OVERHEAD_BYTES;
    return proposal;
  }

  #dropQueued(): void {
    if (this.#queued.length === 0) return;
    const error = dropped("the leader is changing");
    for (const proposal of this.#queued.splice(0)) this.#release(proposal).reject(error);
  }

  submit(core: RaftCore): void {
    if (this.#queued.length === 0) return;
    let index = core.lastIndex;
    try {
      core.proposeEntries(this.#queued);
    } catch (error) {
      if ((error as RaftError).code !== "proposal_dropped") throw error;
      return this.#dropQueued();
    }
    // Those of an earlier term that were cut off this log may still be committed from another.
    while ((this.#submitted.peekBack()?.index ?? 0) > index) {
      this.#release(this.#submitted.popBack()!).reject(unknownOutcome());
    }
    for (const proposal of this.#queued) {
      proposal.index = ++index;
      proposal.term = core.term;
      this.#submitted.pushBack(proposal);
    }
    this.#queued = [];
  }

  /** Returns the proposal of a committed entry, and rejects those that it rules out. */
  take(entry: Entry): Proposal | undefined {
    for (let first; (first = this.#submitted.peekFront()) !== undefined;) {
      if (first.index > entry.index && first.term >= entry.term) return undefined;
      this.#release(this.#submitted.popFront()!);
      if (first.term === entry.term && first.type === entry.type) return first;
      first.reject(dropped("another entry took its place"));
    }
    return undefined;
  }

  abandon(): void {
    this.#dropQueued();
    if (this.#submitted.isEmpty()) return;
    const error = unknownOutcome();
    while (!this.#submitted.isEmpty()) this.#release(this.#submitted.popFront()!).reject(error);
  }
}

function unknownOutcome(): RaftError {
  return new RaftError("outcome_unknown", "The leader was lost before the proposal was committed");
}

interface Batch extends PromiseWithResolvers<void> {
  id: number;
  /** The entry that must be applied; `Infinity` until the leader has confirmed it. */
  index: number;
  ticks: number;
}

export class Reads {
  #lastId: number;
  #next: Batch | undefined;
  #batches: Batch[] = [];

  /** Ids start anywhere, so that a late answer fits no read of a member that has restarted. */
  constructor(random: number) {
    this.#lastId = Math.floor(random * 2 ** 32) * 2 ** 20;
  }

  get isWaiting(): boolean {
    return this.#batches.length > 0;
  }

  #push(index: number): Batch {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const batch = { promise, resolve, reject, id: 0, index, ticks: 0 };
    this.#batches.push(batch);
    return batch;
  }

  add(): Promise<void> {
    return (this.#next ??= this.#push(Infinity)).promise;
  }

  until(index: number): Promise<void> {
    return this.#push(index).promise;
  }

  submit(core: RaftCore): void {
    if (this.#next === undefined) return;
    const id = this.#next.id = ++this.#lastId;
    this.#next = undefined;
    core.readIndex(new Uint8Array(Float64Array.of(id).buffer));
  }

  confirm({ index, context }: ReadState): void {
    const id = new Float64Array(context.slice().buffer)[0];
    const batch = this.#batches.find((batch) => batch.id === id);
    if (batch !== undefined) batch.index = index;
  }

  release(applied: number): void {
    if (this.#batches.length === 0) return;
    this.#batches = this.#batches.filter((batch) => batch.index > applied || batch.resolve());
  }

  /** Gives up on reads that have waited too long: a request or its answer was lost. */
  tick(maxTicks: number): void {
    if (this.#batches.some((batch) => ++batch.ticks > maxTicks)) {
      this.fail(() => new RaftError("no_leader", "The leader did not confirm a read in time"));
    }
  }

  fail(reason: () => RaftError): void {
    if (this.#batches.length === 0) return;
    const error = reason();
    for (const { reject } of this.#batches.splice(0)) reject(error);
    this.#next = undefined;
  }
}
