import type { Database, Namespace, NamespaceOptions } from "../../kv/mod.ts";

/** A program may make up a name for each tenant. */
const MAX_KEPT = 1_000;

type Options = NamespaceOptions<never, never>;

function isSame(one: Options, other: Options): boolean {
  return one.keyEncoding === other.keyEncoding && one.valueEncoding === other.valueEncoding &&
    Object.keys(one).length === Object.keys(other).length;
}

/** Keeps the namespaces of a database, since each command opens the same ones. */
export class Namespaces {
  readonly #database: Database;
  readonly #kept = new Map<string, { options: Options; namespace: Namespace<never, never> }>();

  constructor(database: Database) {
    this.#database = database;
  }

  open(name: string, options: Options = {}): Namespace<never, never> {
    const kept = this.#kept.get(name);
    if (kept !== undefined && isSame(kept.options, options)) return kept.namespace;

    const namespace = this.#database.namespace(name, options) as Namespace<never, never>;
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear();
    this.#kept.set(name, { options: { ...options }, namespace });
    return namespace;
  }
}
