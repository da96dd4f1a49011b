// Serializable snapshot isolation (Cahill, Röhm and Fekete, 2008): a transaction
// fails if it would complete two consecutive read-write dependencies.
import { SqlError } from "../sql_error.ts";
import type { Probe } from "./btree.ts";
import { changesOf, type TreeHandle, type WriteSet } from "./versions.ts";

/** Beyond this many ranges of one tree, a transaction counts as having read all of it. */
const MAX_RANGES = 256;

/** The reads of a serializable transaction, and its writes once it has committed. */
export class Footprint {
  readonly #reads = new Map<number, Probe<never>[] | "all">();
  writes: WriteSet = new Map();
  committedAt = Infinity;
  /** When the first transaction that overwrote one of its reads committed. */
  overwrittenAt = Infinity;

  constructor(readonly startedAt: number, readonly isReadOnly: boolean) {}

  /** The last commit that can close a cycle through it: if it is READ ONLY, one before its snapshot. */
  get horizon(): number {
    return this.isReadOnly ? this.startedAt : this.committedAt;
  }

  read<T>({ id }: TreeHandle<T>, range?: Probe<T>): void {
    const ranges = this.#reads.get(id) ?? [];
    if (ranges !== "all") {
      this.#reads.set(id, range && ranges.push(range) <= MAX_RANGES ? ranges : "all");
    }
  }

  hasRead(writes: WriteSet): boolean {
    return [...writes].some(([id, log]) => {
      const ranges = this.#reads.get(id);
      if (!ranges) return false;
      return ranges === "all" || log.cleared || log.isSpilled ||
        changesOf(log).some(({ item }) => ranges.some((range) => range(item as never) === 0));
    });
  }
}

export function dependencyFailure(): SqlError {
  return new SqlError(
    "40001",
    "could not serialize access due to read/write dependencies among transactions",
    { hint: "Run the transaction again." },
  );
}

/** The serializable transactions that are running, and those that overlapped with them. */
export class SerializableTransactions {
  #all: Footprint[] = [];
  #clock = 0;

  /** Whether any that is running may write. */
  get hasWriters(): boolean {
    return this.#all.some((one) => !one.isReadOnly && one.committedAt === Infinity);
  }

  begin(isReadOnly: boolean): Footprint {
    const footprint = new Footprint(++this.#clock, isReadOnly);
    this.#all.push(footprint);
    return footprint;
  }

  /** Throws 40001 if `own` cannot commit with these writes. */
  validate(own: Footprint, writes: WriteSet): void {
    const concurrent = this.#all.filter((other) =>
      other !== own && other.committedAt > own.startedAt
    );
    for (const other of concurrent) {
      if (!own.hasRead(other.writes)) continue;
      if (other.overwrittenAt < (own.horizon)) {
        throw dependencyFailure();
      }
      own.overwrittenAt = Math.min(own.overwrittenAt, other.committedAt);
    }
    if (own.overwrittenAt === Infinity) return;
    if (
      concurrent.some((other) => other.horizon >= own.overwrittenAt && other.hasRead(writes))
    ) throw dependencyFailure();
  }

  commit(own: Footprint, writes: WriteSet): void {
    this.validate(own, writes);
    own.writes = writes;
    own.committedAt = ++this.#clock;
  }

  end(own: Footprint): void {
    const rest = this.#all.filter((one) => one !== own || one.committedAt < Infinity);
    const oldest = rest.find((one) => one.committedAt === Infinity)?.startedAt ?? Infinity;
    this.#all = rest.filter((one) => one.committedAt > oldest);
  }
}
