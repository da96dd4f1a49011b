/**
 * The encodings with which namespaces were written. `kv` has them in a file, which neither a transfer
 * nor a replay would keep in step. Here they are keys of the state, written with their command.
 */
import { type EncodingUse, otherEncodingError } from "../../kv/internal.ts";
import type { Transaction } from "../../kv/mod.ts";
import { encodeEncodings, type Encodings, keyOfEncodings } from "./_format.ts";

/** A program may make up a name for each tenant. */
const MAX_KEPT = 1_000;

/** The part of a command's transaction that holds the records. */
export interface RecordStore {
  readEncodings(namespace: string): Encodings;
  writable(): Transaction;
}

/** The records of one database. */
export class EncodingRecords {
  /** Holds only committed records, so an outcome does not depend on what is in it. */
  readonly #kept = new Map<string, Encodings>();
  /** The transaction that has last written a record, and which may yet be undone. */
  #writer: RecordStore | undefined;

  #read(store: RecordStore, namespace: string): Encodings {
    const kept = this.#kept.get(namespace);
    if (kept !== undefined) return kept;

    const encodings = store.readEncodings(namespace);
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear();
    if (store !== this.#writer) this.#kept.set(namespace, encodings);
    return encodings;
  }

  /** @throws {DatabaseOptionsError} If the namespace has entries in other encodings. */
  check(store: RecordStore, uses: readonly EncodingUse[], isEmpty: () => boolean): void {
    for (const use of uses) {
      const recorded = this.#read(store, use.namespace)[use.option];
      if (recorded === undefined || recorded === use.encoding || isEmpty()) continue;
      throw otherEncodingError(use, recorded);
    }
  }

  /** Records encodings that have passed the check, with a write. */
  note(store: RecordStore, uses: readonly EncodingUse[]): void {
    for (const { namespace, option, encoding } of uses) {
      const recorded = this.#read(store, namespace);
      if (recorded[option] === encoding) continue;

      this.#writer = store;
      this.#kept.delete(namespace);
      const record = encodeEncodings({ ...recorded, [option]: encoding });
      store.writable().put(keyOfEncodings(namespace), record);
    }
  }
}
