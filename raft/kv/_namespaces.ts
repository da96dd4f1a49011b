import { type EncodingUse, usesOf } from "../../kv/internal.ts";
import type { Database, Namespace, NamespaceOptions } from "../../kv/mod.ts";
import { EncodingRecords } from "./_encodings.ts";

/** A program may make up a name for each tenant. */
const MAX_KEPT = 1_000;

type Options = NamespaceOptions<never, never>;

/** A namespace, with those of its encodings that are recorded. */
export interface Opened<K = never, V = never> {
  readonly options: Options;
  readonly namespace: Namespace<K, V>;
  readonly uses: readonly EncodingUse[];
}

function isSame(one: Options, other: Options): boolean {
  return one.keyEncoding === other.keyEncoding && one.valueEncoding === other.valueEncoding &&
    Object.keys(one).length === Object.keys(other).length;
}

/** Keeps the namespaces of a database, since each command opens the same ones. */
export class Namespaces {
  readonly encodings: EncodingRecords = new EncodingRecords();
  readonly #database: Database;
  readonly #kept = new Map<string, Opened>();

  constructor(database: Database) {
    this.#database = database;
  }

  open(name: string, options: Options = {}): Opened {
    const kept = this.#kept.get(name);
    if (kept !== undefined && isSame(kept.options, options)) return kept;

    const namespace = this.#database.namespace(name, options) as Namespace<never, never>;
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear();
    const given = { ...options };
    const uses = usesOf([name], given.keyEncoding, given.valueEncoding);
    const opened = { options: given, namespace, uses };
    this.#kept.set(name, opened);
    return opened;
  }
}
