import type { Names } from "./names.ts";
import type { CatalogObject } from "./objects.ts";

/** The kinds of objects on which any statement may depend, whether it names them or not. */
const AMBIENT_KINDS = [
  "schema",
  "extension",
  "range",
  "role",
  "database",
  "system privileges",
] as const;

function isAmbient({ kind }: CatalogObject): boolean {
  return AMBIENT_KINDS.some((one) => one === kind) && kind !== "range";
}

function sameItems(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i]);
}

/**
 * The part of the catalog that a plan about built-in objects depends on. Drivers send such statements
 * between their definitions, few of which affect them.
 */
export class BuiltinBasis {
  readonly #settings: string;
  readonly #ambient: (readonly CatalogObject[])[];
  readonly #searched: ReadonlySet<string>;

  private constructor({ catalog, settings }: Names, searched: ReadonlySet<string>) {
    this.#settings = settings;
    this.#ambient = AMBIENT_KINDS.map((kind) => catalog.ofKind(kind));
    this.#searched = searched;
  }

  /** `undefined` if one of the names that the statement has searched for is that of a user's object. */
  static of(names: Names, searched: ReadonlySet<string>): BuiltinBasis | undefined {
    return BuiltinBasis.#findsOwn(names, searched) ? undefined : new BuiltinBasis(names, searched);
  }

  static #findsOwn({ catalog }: Names, searched: ReadonlySet<string>): boolean {
    for (const name of searched) if (!catalog.definedAs(name).every(isAmbient)) return true;
    return false;
  }

  /** Whether the statement means the same under other definitions. */
  holdsIn(names: Names): boolean {
    return names.settings === this.#settings &&
      AMBIENT_KINDS.every((kind, i) => sameItems(names.catalog.ofKind(kind), this.#ambient[i]!)) &&
      !BuiltinBasis.#findsOwn(names, this.#searched);
  }
}
