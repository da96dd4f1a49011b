/** A replica's state machine, whose every result and state is compared with the reference. */
import type { SnapshotPosition, StateMachine } from "../../state_machine.ts";
import type { ConfChange, Entry } from "../../types.ts";
import { Violation } from "../_workload.ts";
import type { Reference } from "./reference.ts";
import type { Subject } from "./subject.ts";

/** Takes a check, which runs before the simulation's next event. */
export type Defer = (check: () => Promise<unknown>) => void;

export class CheckedMachine implements StateMachine {
  readonly #name: string;
  readonly #subject: Subject;
  readonly #reference: Reference;
  readonly #defer: Defer;
  /** The entry of its latest snapshot, if it was restored. */
  #restoredIndex: number | undefined;
  /** The entry up to which a durable machine skips. */
  #storedIndex = 0;

  constructor(name: string, subject: Subject, reference: Reference, defer: Defer) {
    this.#name = name;
    this.#subject = subject;
    this.#reference = reference;
    this.#defer = defer;
  }

  apply(entries: readonly Entry[]): unknown[] {
    return this.#reporting(() => {
      for (const entry of entries) this.#reference.follow({ entry });
      const results = this.#subject.apply(entries);

      for (const [at, { index }] of entries.entries()) {
        if (index <= this.#storedIndex) continue;
        const difference = this.#reference.compareResult(index, results[at]);
        if (difference !== undefined) throw this.#diverged(index, this.#restoredIndex, difference);
      }
      this.#checkState();
      return entries.map((_entry, at) => results[at]);
    });
  }

  changeMembership(change: ConfChange, at: SnapshotPosition): void {
    this.#reporting(() => {
      this.#reference.follow({ change, at });
      this.#subject.changeMembership(change, at);
      this.#checkState();
    });
  }

  snapshot(): ReturnType<StateMachine["snapshot"]> {
    return this.#reporting(() => this.#subject.snapshot());
  }

  restore(data: Uint8Array, at: SnapshotPosition): void {
    this.#reporting(() => {
      this.#subject.restore(data, at);
      this.#restoredIndex = at.index;
      this.#checkState();
    });
  }

  /** Checks a durable machine that has got its state from its storage, or from another member. */
  loaded(index: number): void {
    this.#storedIndex = index;
    if (index === 0) return;
    this.#restoredIndex = index;
    this.#reporting(() => this.#checkState());
  }

  /** A replica would catch an exception and restart, so it is also reported past the replica. */
  #reporting<Result>(run: () => Result): Result {
    try {
      return run();
    } catch (error) {
      this.#defer(() => Promise.reject(error));
      throw error;
    }
  }

  #checkState(): void {
    const index = Math.max(this.#subject.index, this.#storedIndex);
    const restoredIndex = this.#restoredIndex;
    const observation = this.#subject.observe();
    this.#defer(async () => {
      const difference = await this.#reference.compareState(index, observation);
      if (difference !== undefined) throw this.#diverged(index, restoredIndex, difference);
    });
    this.#subject.checkInvariant(() => this.#reference.historyAt(index));
  }

  #diverged(index: number, restoredIndex: number | undefined, difference: string): Violation {
    const where = `at entry ${index} on ${this.#name}, ${difference}`;
    if (restoredIndex === undefined) {
      return new Violation(`The state machine is not deterministic: ${where}`);
    }
    const methods = this.#subject.durable ? "open() and importState()" : "snapshot() and restore()";
    if (restoredIndex === index) {
      return new Violation(`${methods} do not bring back the state: ${where}`);
    }
    return new Violation(
      `${methods} left something out at entry ${restoredIndex}, ` +
        `or the state machine is not deterministic: ${where}`,
    );
  }
}
