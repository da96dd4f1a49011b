import type { Registry } from "../functions/mod.ts";
import { rangeRegistry } from "../functions/range.ts";
import { collect, Cursor, difference, find, itemAt, type Tree } from "../storage/btree.ts";
import type { Snapshot, TreeHandle } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import { quoteIfNeeded } from "../syntax/quote.ts";
import { collated } from "../types/collation.ts";
import type { TypeNames } from "../types/identity.ts";
import { orderOfLocale } from "../types/locale.ts";
import * as t from "../types/mod.ts";
import { RangeFamily } from "../types/range.ts";
import { catalogArray, listedType, systemTypes } from "./builtin_types.ts";
import { builtinLocale, userCollation } from "./collations.ts";
import {
  type BaseType,
  type CatalogObject,
  type Column,
  FIRST_USER_OID,
  type ForeignKey,
  isTable,
  isTemporarySchema,
  isType,
  PG_CATALOG,
  PUBLIC,
  type RangeType,
  type Table,
  typeOidOf,
  type UserCast,
} from "./objects.ts";
import { catalogOfType, rowTypesOf } from "./row_type_oids.ts";
import { CatalogReads, type Search } from "./reads.ts";
import { withDefaultClass } from "./default_classes.ts";

function compareNames(a: string, b: string): number {
  return a === b ? 0 : a < b ? -1 : 1;
}

export const BY_OID: TreeHandle<CatalogObject> = { id: 1, compare: (a, b) => a.oid - b.oid };
const BY_NAME: TreeHandle<CatalogObject> = {
  id: 2,
  compare: (a, b) => compareNames(a.name, b.name) || a.oid - b.oid,
};
const BY_PARENT: TreeHandle<CatalogObject> = {
  id: 3,
  compare: (a, b) => a.parent - b.parent || a.oid - b.oid,
};

const BY_KIND: TreeHandle<CatalogObject> = {
  id: 4,
  compare: (a, b) => compareNames(a.kind, b.kind) || a.oid - b.oid,
};
const BY_TARGET: TreeHandle<CatalogObject> = {
  id: 5,
  compare: (a, b) => targetOf(a) - targetOf(b) || a.oid - b.oid,
};

/** The target of the tables that inherit from more than one. */
const SEVERAL_PARENTS = -1;

/** The table that a foreign key points to, the negated parent of a table, and 0 for other objects. */
function targetOf(object: CatalogObject): number {
  if (object.kind === "constraint") return object.type === "foreign" ? object.target : 0;
  if (object.kind !== "table" || !object.inherits?.length) return 0;
  return object.inherits.length === 1 ? -object.inherits[0]! : SEVERAL_PARENTS;
}

/** Every object is in each of these trees, which are versioned like those of tables. */
export const CATALOG_TREES = [BY_OID, BY_NAME, BY_PARENT, BY_KIND, BY_TARGET];

/** Orders objects by name, the order in which triggers fire and checks run. */
export const byName = BY_NAME.compare;

/** The system schemas and their relations. */
export interface BuiltinObjects<Definition = { restricted?: boolean; keys?: object }> {
  /** The major version of PostgreSQL that they are of. */
  version: number;
  all: CatalogObject[];
  /** It also has the relations of later versions, to which stored views may refer. */
  byOid: Map<number, CatalogObject>;
  /** The first version of each of those, by name. */
  later: Map<string, number>;
  /** The later version that gives a system relation a column of this name, if one does. */
  laterColumn(relation: string, column: string): number | undefined;
  byName: Map<string, CatalogObject[]>;
  /** The system relations. Only superusers may read a restricted one. `keys` has the indexed columns. */
  definitions: ReadonlyMap<number, Definition>;
}

/** Something that was made from definitions, such as a type. */
interface Derived<T> {
  readonly value: T;
  readonly reads: CatalogReads;
  readonly builtins: BuiltinObjects;
}

/** The types that each object defines. Versions of the catalog share them, as plans outlast versions. */
const typesByOwner = new WeakMap<CatalogObject, Map<number | "family", Derived<unknown>>>();

const OF_OID: Search<number> = (catalog, oid) => catalog.find(oid);
const OF_NAME: Search<string> = (catalog, name) => catalog.definedAs(name);
const OF_KIND: Search<CatalogObject["kind"]> = (catalog, kind) => catalog.ofKind(kind);
const OF_PARENT: Search<number> = (catalog, oid) => catalog.allChildren(oid);
const OF_TARGET: Search<number> = (catalog, oid) => catalog.referencesTo(oid);
const OF_HEIRS: Search<number> = (catalog, oid) => catalog.heirsOf(oid);

/** One immutable version of the catalog. */
export class Catalog {
  static readonly #versions = new WeakMap<object, Catalog>();
  static #nextId = 0;
  readonly id: number = Catalog.#nextId++;
  readonly #byOid: Tree<CatalogObject>;
  readonly #byName: Tree<CatalogObject>;
  readonly #byParent: Tree<CatalogObject>;
  readonly #byKind: Tree<CatalogObject>;
  readonly #byTarget: Tree<CatalogObject>;
  readonly #kinds = new Map<string, CatalogObject[]>();
  readonly #types = new Map<number, Derived<t.Type | undefined>>();
  readonly #families = new Map<number, Derived<RangeFamily>>();
  #rangeRegistries: Registry[] | undefined;
  #tracksStatements: boolean | undefined;
  #temporarySchemas: Set<number> | undefined;
  #all: CatalogObject[] | undefined;
  #reads: CatalogReads | undefined;

  private constructor(snapshot: Snapshot, readonly builtins: BuiltinObjects) {
    this.#byOid = snapshot.tree(BY_OID);
    this.#byName = snapshot.tree(BY_NAME);
    this.#byParent = snapshot.tree(BY_PARENT);
    this.#byKind = snapshot.tree(BY_KIND);
    this.#byTarget = snapshot.tree(BY_TARGET);
  }

  /** The same object for as long as no definition changes. */
  static of(snapshot: Snapshot, builtins: BuiltinObjects): Catalog {
    const root = snapshot.tree(BY_OID) ?? BY_OID;
    let catalog = Catalog.#versions.get(root);
    if (catalog?.builtins !== builtins) {
      catalog = new Catalog(snapshot, builtins);
      Catalog.#versions.set(root, catalog);
    }
    return catalog;
  }

  /** The record that searches are being added to, if any. */
  get reads(): CatalogReads | undefined {
    return this.#reads;
  }

  /** Runs `work`, and adds what it searches for to `reads`, and to any record in progress. */
  recording<T>(reads: CatalogReads, work: () => T): T {
    const outer = this.#reads;
    this.#reads = reads;
    try {
      return work();
    } finally {
      this.#reads = outer;
      outer?.include(reads);
    }
  }

  /** Notes that the work being recorded depends on more than its searches. */
  noteUnrecorded(): void {
    if (this.#reads) this.#reads.isIncomplete = true;
  }

  /** The objects that are not built in, oldest first. */
  get objects(): readonly CatalogObject[] {
    this.noteUnrecorded();
    return this.#all ??= collect(this.#byOid);
  }

  /** The number of `objects`. */
  get size(): number {
    this.noteUnrecorded();
    return this.#byOid?.size ?? 0;
  }

  /** The greatest OID among `objects`. */
  get newestOid(): number {
    this.noteUnrecorded();
    return new Cursor(this.#byOid, undefined, true).next()?.oid ?? 0;
  }

  /** The OID of the object in the middle of `objects`, which later versions are likely to have too. */
  get middleOid(): number {
    return this.#byOid ? itemAt(this.#byOid, this.#byOid.size >> 1).oid : 0;
  }

  /** The objects that another version lacks or has in another form. It takes time in proportion to them. */
  changedSince(other: Catalog): CatalogObject[] {
    return [...difference(this.#byOid, other.#byOid, BY_OID.compare)];
  }

  /** Whether `pg_stat_statements` is installed. Every statement asks. */
  get tracksStatements(): boolean {
    return this.#tracksStatements ??= this.extension("pg_stat_statements") !== undefined;
  }

  /** The OIDs of all sessions' temporary schemas. This search is not recorded. */
  get temporarySchemas(): ReadonlySet<number> {
    if (this.#temporarySchemas) return this.#temporarySchemas;
    const probe = ({ name }: CatalogObject) =>
      name.startsWith("pg_temp_") ? 0 : compareNames(name, "pg_temp_");
    const schemas = collect(this.#byName, probe).filter(isTemporarySchema);
    return this.#temporarySchemas = new Set(schemas.map(({ oid }) => oid));
  }

  /** The user-defined range types, without their multiranges. */
  get ranges(): RangeType[] {
    return this.ofKind("range").filter(({ oid, family }) => oid === family[0]);
  }

  /** The functions and operators of each of them. */
  get rangeRegistries(): readonly Registry[] {
    if (this.ofKind("range").length === 0) return [];
    const { ranges } = this;
    const families = ranges.map((range) => this.#family(range));
    return this.#rangeRegistries ??= families.map((family, i) =>
      rangeRegistry(family, ranges[i]!.constructors)
    );
  }

  find(oid: number): CatalogObject | undefined {
    const found = find(this.#byOid, (object) => object.oid - oid) ?? this.builtins.byOid.get(oid);
    this.#reads?.note(OF_OID, oid, found);
    return found;
  }

  /** An object that another one refers to, and that therefore exists. */
  get<T extends CatalogObject = Table>(oid: number): T {
    return this.find(oid) as T;
  }

  named(name: string): CatalogObject[] {
    const defined = this.definedAs(name);
    const builtin = this.builtins.byName.get(name);
    return builtin ? defined.concat(builtin) : defined;
  }

  /** Like `named()` without the built-in objects. */
  definedAs(name: string): CatalogObject[] {
    const found = collect(this.#byName, (object) => compareNames(object.name, name));
    this.#reads?.note(OF_NAME, name, found);
    return found;
  }

  schema(name: string): CatalogObject | undefined {
    return this.named(name).find(({ kind }) => kind === "schema");
  }

  /** An extension, if it is installed. */
  extension(name: string | undefined): CatalogObject | undefined {
    return name === undefined
      ? undefined
      : this.named(name).find(({ kind }) => kind === "extension");
  }

  /** Whether a built-in type or function is available, which may take an extension. */
  provides({ extension }: { extension?: string }): boolean {
    return extension === undefined || this.extension(extension) !== undefined;
  }

  /** The schema of a built-in type, function or operator, unless its extension is not installed. */
  schemaOf({ extension }: { extension?: string | undefined }): number | undefined {
    return extension === undefined ? PG_CATALOG : this.extension(extension)?.schema;
  }

  ofKind<K extends CatalogObject["kind"]>(kind: K): readonly Of<CatalogObject, K>[] {
    if (!this.#kinds.has(kind)) {
      this.#kinds.set(kind, collect(this.#byKind, (object) => compareNames(object.kind, kind)));
    }
    const found = this.#kinds.get(kind) as Of<CatalogObject, K>[];
    this.#reads?.note(OF_KIND, kind, found);
    return found;
  }

  children<K extends CatalogObject["kind"]>(parent: number, kind: K): Of<CatalogObject, K>[] {
    return this.allChildren(parent).filter((one): one is Of<CatalogObject, K> => one.kind === kind);
  }

  /** The indexes, constraints, triggers and other objects that belong to one. */
  allChildren(parent: number): readonly CatalogObject[] {
    const found = this.builtins.byOid.get(parent)?.kind === "domain"
      ? this.builtins.all.filter((object) => object.parent === parent)
      : collect(this.#byParent, (object) => object.parent - parent);
    this.#reads?.note(OF_PARENT, parent, found);
    return found;
  }

  findCast(source: t.Type, target: t.Type): UserCast | undefined {
    // Resolving one operator asks for dozens of casts, and few databases define any.
    if (this.ofKind("cast").length === 0) return undefined;
    return this.named(`${source.oid},${target.oid}`).find((one) => one.kind === "cast");
  }

  /** The foreign keys that point to a table. */
  referencesTo(table: number): readonly ForeignKey[] {
    const found = collect(this.#byTarget, (object) => targetOf(object) - table) as ForeignKey[];
    this.#reads?.note(OF_TARGET, table, found);
    return found;
  }

  /** The partitions of a table, or the tables that inherit directly from it, oldest first. */
  heirsOf(table: number): readonly Table[] {
    const withTarget = (target: number) =>
      collect(this.#byTarget, (object) => targetOf(object) - target) as Table[];
    const shared = withTarget(SEVERAL_PARENTS).filter(({ inherits }) => inherits!.includes(table));
    const own = withTarget(-table);
    const found = shared.length === 0 ? own : own.concat(shared).sort(BY_OID.compare);
    this.#reads?.note(OF_HEIRS, table, found);
    return found;
  }

  isTemporary(object: CatalogObject): boolean {
    return isTemporarySchema(this.find(object.schema));
  }

  /** The object that defines a type, or the type of an array's elements. */
  typeOwner(oid: number): CatalogObject | undefined {
    const systemCatalog = oid < FIRST_USER_OID && catalogOfType(oid);
    if (systemCatalog) return this.find(systemCatalog);
    const object = this.find(oid) ?? this.find(oid - 1) ?? this.find(oid - 2);
    const definesTypes = oid >= FIRST_USER_OID || object?.kind === "domain" ||
      object?.kind === "view";
    return object && definesTypes && isType(object) ? object : undefined;
  }

  findType(oid: number): t.Type | undefined {
    const system = oid < FIRST_USER_OID ? systemTypes().byOid.get(oid) : undefined;
    if (system) return system;

    let known = this.#types.get(oid);
    if (!known) {
      const owner = this.typeOwner(oid);
      if (!owner) return listedType(oid, this.builtins.version);
      known = this.#derived(owner, oid, () => {
        const type = this.#buildType(oid);
        return type && withDefaultClass(this, type);
      });
      this.#types.set(oid, known);
    }
    this.#reads?.include(known.reads);
    return known.value;
  }

  type(oid: number): t.Type {
    return this.findType(oid)!;
  }

  rowType(table: Table): t.Type {
    return this.type(typeOidOf(table));
  }

  /** Without its collation. Only the system's relations have columns of `anyarray`. */
  columnType({ type }: Column): t.Type {
    return type === catalogArray.oid ? catalogArray : this.type(type);
  }

  field(column: Column): t.Field {
    const { name, typmod, collation } = column;
    return { name, type: this.#collated(this.columnType(column), collation), typmod };
  }

  /** The same object as in the last version that was asked, if what it was made from is the same. */
  #derived<T>(owner: CatalogObject, key: number | "family", make: () => T): Derived<T> {
    if (!typesByOwner.has(owner)) typesByOwner.set(owner, new Map());
    const all = typesByOwner.get(owner)!;
    const known = all.get(key) as Derived<T> | undefined;
    if (known?.builtins === this.builtins && known.reads.holdIn(this)) return known;

    const reads = new CatalogReads(this);
    const made = { value: this.recording(reads, make), reads, builtins: this.builtins };
    all.set(key, made);
    return made;
  }

  #collated(type: t.Type, name: string | undefined): t.Type {
    const defined = userCollation(this, name);
    const locale = name !== undefined && (defined ?? builtinLocale(name));
    if (!locale) return type;
    return collated(type, { name, defined, order: orderOfLocale(locale), explicit: false });
  }

  #typeNames(object: CatalogObject, oid = object.oid): TypeNames {
    const isVisible = object.schema === PUBLIC || object.schema === PG_CATALOG ||
      this.isTemporary(object);
    const path = isVisible ? [object.name] : [this.get(object.schema).name, object.name];
    return {
      oid,
      arrayOid: rowTypesOf(object.oid)?.array ?? oid + 1,
      name: object.name,
      sqlName: path.map(quoteIfNeeded).join("."),
    };
  }

  #family({ family: [range, multirange], subtype, collation }: RangeType): RangeFamily {
    const known = this.#families.get(range) ?? this.#derived(this.get(range), "family", () => {
      const names = [
        this.#typeNames(this.get(range)),
        this.#typeNames(this.get(multirange)),
      ] as const;
      const plain = this.type(subtype);
      const bounds = collation
        ? collated(plain, {
          ...collation,
          defined: userCollation(this, collation.name),
          order: orderOfLocale(collation.locale),
          explicit: false,
        })
        : plain;
      return new RangeFamily(names, bounds);
    });
    this.#families.set(range, known);
    this.#reads?.include(known.reads);
    return known.value;
  }

  /** It has no order, operators or casts but those that the user defines. */
  #baseType({ like, functions, category, isPreferred }: BaseType, names: TypeNames): t.Type {
    const { length, parse, format, receive, send } = this.type(like);
    return {
      ...names,
      category,
      preferred: isPreferred,
      length,
      parse,
      format,
      like,
      ...functions.receive && receive && { receive },
      ...functions.send && send && { send },
    };
  }

  #buildType(oid: number): t.Type | undefined {
    const object = this.typeOwner(oid);
    if (!object || !isType(object)) return listedType(oid, this.builtins.version);
    if (oid !== typeOidOf(object)) {
      const element = this.type(typeOidOf(object));
      return oid === element.arrayOid ? t.arrayOf(element) : undefined;
    }
    if (object.kind === "range") {
      return this.#family(object)[oid === object.family[0] ? "range" : "multirange"];
    }
    const identity = this.#typeNames(object, oid);
    if (isTable(object)) {
      return t.compositeType(
        identity,
        object.columns.filter((column) => !column.dropped).map((column) => this.field(column)),
      );
    }
    if (object.kind === "enum") return t.enumType(identity, object.labels);
    if (object.kind === "base type") return this.#baseType(object, identity);
    const base = this.type(object.value.type);
    const { modifier: _modifier, extension: _extension, ...methods } = base;
    const { typmod, collation } = object.value;
    return this.#collated({
      ...methods,
      ...identity,
      preferred: false,
      base,
      ...typmod >= 0 && { baseTypmod: typmod },
    }, collation);
  }
}
