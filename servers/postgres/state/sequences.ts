import type { Sequence, Table } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import type { StateContext } from "./context.ts";
import type { Counter } from "./database_state.ts";

/** An integer in the representation of int8. */
export function int8Value(value: bigint | string): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : BigInt(value);
}

/** The sequence functions of one session. */
export class Sequences {
  readonly #current = new Map<number, bigint>();
  #lastUsed = 0;

  constructor(readonly backend: StateContext) {}

  counter(sequence: Sequence): Counter {
    return this.backend.database.counters.get(sequence.counter)!;
  }

  /** A sequence as a FROM clause sees it. */
  asTable(sequence: Sequence): Table {
    const columns = Object.entries({ last_value: t.int8, log_cnt: t.int8, is_called: t.bool }).map((
      [name, { oid }],
    ) => ({ name, type: oid, typmod: -1 }));
    return { ...sequence, kind: "view", parent: 0, columns };
  }

  next(oid: number): t.Value {
    const sequence = this.#open(oid, "nextval()");
    const value = this.backend.replayLog.once(sequence.counter, () => this.#advance(sequence));
    this.#current.set(this.#lastUsed = oid, value);
    return int8Value(value);
  }

  current(oid: number): t.Value {
    const { name } = this.#open(oid);
    if (!this.#current.has(oid)) {
      throw new SqlError(
        "55000",
        `currval of sequence "${name}" is not yet defined in this session`,
      );
    }
    return int8Value(this.#current.get(oid)!);
  }

  last(): t.Value {
    if (!this.#current.has(this.#lastUsed) || !this.backend.catalog.find(this.#lastUsed)) {
      throw new SqlError("55000", "lastval is not yet defined in this session");
    }
    this.backend.names.rights.require(this.backend.catalog.get(this.#lastUsed), "usage", "select");
    return this.current(this.#lastUsed);
  }

  set(oid: number, last: bigint, called: boolean): t.Value {
    const { name, min, max, counter } = this.#open(oid, "setval()");
    if (last < BigInt(min) || last > BigInt(max)) {
      throw new SqlError(
        "22003",
        `setval: value ${last} is out of bounds for sequence "${name}" (${min}..${max})`,
      );
    }
    this.backend.replayLog.once(
      `setval ${counter} ${last}`,
      () => this.backend.database.setCounter(counter, { last, called }),
    );
    if (called) this.#current.set(oid, last);
    return int8Value(last);
  }

  discard(): void {
    this.#current.clear();
  }

  #open(oid: number, command?: string): Sequence {
    const { catalog, transaction } = this.backend;
    const sequence = catalog.find(oid);
    if (sequence?.kind !== "sequence") {
      throw new SqlError("42809", `"${sequence?.name ?? oid}" is not a sequence`);
    }
    if (command && !catalog.isTemporary(sequence)) this.backend.checkWritable(command);
    transaction.lockTable(sequence, "row exclusive");
    if (command) transaction.usesSequences = true;
    return sequence;
  }

  #advance(sequence: Sequence): bigint {
    const { name, min, max, increment, cycle } = sequence;
    let { last, called } = this.counter(sequence);
    if (called) last += BigInt(increment);
    const isAbove = last > BigInt(max);
    if (isAbove || last < BigInt(min)) {
      if (!cycle) {
        throw new SqlError(
          "2200H",
          `nextval: reached ${isAbove ? "maximum" : "minimum"} value of sequence "${name}" (${
            isAbove ? max : min
          })`,
        );
      }
      last = BigInt(isAbove ? min : max);
    }
    this.backend.database.setCounter(sequence.counter, { last, called: true });
    return last;
  }
}
