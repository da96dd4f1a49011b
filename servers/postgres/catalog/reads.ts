import type { Catalog } from "./catalog.ts";
import type { CatalogObject, Sequence } from "./objects.ts";

/** A search of the catalog, which can be repeated in another version. */
export type Search<Key> = (catalog: Catalog, key: Key) => Found;
type Found = CatalogObject | undefined | readonly CatalogObject[];

/**
 * A restart gives a sequence a new counter, and many suites restart theirs after each test. That
 * outdates nothing, since compiled code finds the counter by the sequence's OID.
 */
function isSameDefinition(a: CatalogObject | undefined, b: CatalogObject | undefined): boolean {
  if (a === b) return true;
  if (a?.kind !== "sequence" || b?.kind !== "sequence") return false;

  const keys = Object.keys(a) as (keyof Sequence)[];
  return keys.length === Object.keys(b).length &&
    keys.every((key) => key === "counter" || a[key] === b[key]);
}

function isSame(a: Found, b: Found): boolean {
  if (!Array.isArray(a) || !Array.isArray(b)) {
    return isSameDefinition(a as CatalogObject | undefined, b as CatalogObject | undefined);
  }
  return a.length === b.length && a.every((object, i) => isSameDefinition(object, b[i]));
}

/**
 * The searches of the catalog that went into a result, and what each found, including nothing. Objects are
 * immutable, so the result is right for every version in which they find the very same objects.
 */
export class CatalogReads {
  /** Whether the result also depends on something that is not recorded, such as the state of a session. */
  isIncomplete = false;
  readonly #searches = new Map<Search<never>, Map<unknown, Found>>();
  readonly #parts = new Set<CatalogReads>();
  /** The ids of the two versions that were last checked, as sessions and forks take turns. */
  #heldIn: number;
  #heldInBefore: number;

  constructor({ id }: Catalog) {
    this.#heldIn = this.#heldInBefore = id;
  }

  note<Key>(search: Search<Key>, key: Key, found: Found): void {
    const answers = this.#searches.get(search);
    if (answers) answers.set(key, found);
    else this.#searches.set(search, new Map([[key, found]]));
  }

  /** Adds the reads of a finished result that this one uses. */
  include(part: CatalogReads): void {
    this.#parts.add(part);
    this.isIncomplete ||= part.isIncomplete;
  }

  /** Whether any search has found an object that passes a test. */
  hasFound(test: (object: CatalogObject) => boolean): boolean {
    const all = new Set<CatalogReads>([this]);
    for (const reads of all) {
      for (const answers of reads.#searches.values()) {
        for (const found of answers.values()) {
          if (found && ("oid" in found ? test(found) : found.some(test))) return true;
        }
      }
      for (const part of reads.#parts) all.add(part);
    }
    return false;
  }

  /** Takes time in proportion to the searches, however many definitions have changed. */
  holdIn(catalog: Catalog): boolean {
    if (catalog.id === this.#heldIn || catalog.id === this.#heldInBefore) return true;
    if (this.isIncomplete) return false;

    for (const [search, answers] of this.#searches) {
      for (const [key, found] of answers) {
        if (!isSame(search(catalog, key as never), found)) return false;
      }
    }
    for (const part of this.#parts) if (!part.holdIn(catalog)) return false;

    this.#heldInBefore = this.#heldIn;
    this.#heldIn = catalog.id;
    return true;
  }
}
