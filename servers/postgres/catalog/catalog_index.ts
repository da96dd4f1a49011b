// Indexes of the catalog under several keys for each object. One is built when it is first searched, and
// then follows the catalog from version to version, in either direction, at the cost of the differences.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Catalog } from "./catalog.ts";
import type { CatalogObject } from "./objects.ts";

/** The number of unrelated databases that can take turns without an index being built again. */
const MAX_STATES = 8;
/** A state is cheap to move to a catalog that has so many objects more or fewer, whatever their total. */
const NEAR_OBJECTS = 64;

export interface IndexDefinition<Key, Entry> {
  entriesOf(catalog: Catalog, object: CatalogObject): Iterable<readonly [Key, Entry]>;
  /**
   * The objects whose entries may change with another, which `catalog` has and `other` has not, or not in
   * this form. Without this, entries depend on their own object alone.
   */
  affectedBy?(catalog: Catalog, changed: CatalogObject, other: Catalog): readonly CatalogObject[];
}

/** The entries for one version of a catalog. */
class State<Key, Entry> {
  /** By key, and then by the OID of their object. */
  readonly entries = new Map<Key, Map<number, Entry>>();
  readonly #keys = new Map<number, Key[]>();
  #catalog: Catalog | undefined;
  #size = 0;

  constructor(readonly definition: IndexDefinition<Key, Entry>) {}

  /** Whether a catalog seems to be of the same database, or of a copy of it. */
  isNear(catalog: Catalog): boolean {
    if (catalog === this.#catalog) return true;
    return Math.abs(catalog.size - this.#size) <= NEAR_OBJECTS + this.#size / 2 &&
      catalog.find(this.#catalog?.middleOid ?? 0) !== undefined;
  }

  moveTo(catalog: Catalog): void {
    const old = this.#catalog;
    if (catalog === old) return;
    const changed = old
      ? [...this.#changedIn(old, catalog), ...this.#changedIn(catalog, old)]
      : catalog.objects;

    // Nothing changes before all entries are known, since making them may fail.
    const updates = Array.from(new Set(changed.map(({ oid }) => oid)), (oid) => {
      const object = catalog.find(oid);
      return { oid, entries: object ? [...this.definition.entriesOf(catalog, object)] : [] };
    });
    for (const { oid, entries } of updates) this.#replace(oid, entries);
    this.#catalog = catalog;
    this.#size = catalog.size;
  }

  #changedIn(catalog: Catalog, other: Catalog): CatalogObject[] {
    const changed = catalog.changedSince(other);
    const { affectedBy } = this.definition;
    return changed.concat(
      affectedBy ? changed.flatMap((one) => affectedBy(catalog, one, other)) : [],
    );
  }

  #replace(oid: number, entries: (readonly [Key, Entry])[]): void {
    for (const key of this.#keys.get(oid) ?? []) {
      const own = this.entries.get(key);
      if (own?.delete(oid) && own.size === 0) this.entries.delete(key);
    }
    for (const [key, entry] of entries) {
      getOrInsert(this.entries, key, () => new Map()).set(oid, entry);
    }

    if (entries.length > 0) this.#keys.set(oid, entries.map(([key]) => key));
    else this.#keys.delete(oid);
  }
}

/** Its searches cannot be recorded, so what is compiled from them is not shared. */
export class CatalogIndex<Key, Entry> {
  /** The one that was used last comes first. */
  #states: State<Key, Entry>[] = [];

  constructor(readonly definition: IndexDefinition<Key, Entry>) {}

  /** The entries under a key, that of the oldest object first. */
  find(catalog: Catalog, key: Key): Entry[] {
    const found = this.#stateOf(catalog).entries.get(key) ?? [];
    return [...found].sort(([a], [b]) => a - b).map(([, entry]) => entry);
  }

  keys(catalog: Catalog): Key[] {
    return [...this.#stateOf(catalog).entries.keys()];
  }

  #stateOf(catalog: Catalog): State<Key, Entry> {
    catalog.noteUnrecorded();
    const known = this.#states;
    const state = known.find((one) => one.isNear(catalog)) ?? new State(this.definition);
    state.moveTo(catalog);

    if (state !== known[0]) {
      this.#states = [state, ...known.filter((one) => one !== state)].slice(0, MAX_STATES);
    }
    return state;
  }
}
