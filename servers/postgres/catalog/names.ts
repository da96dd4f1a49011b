import { SqlError, unsupported } from "../sql_error.ts";
import { type Name, nameText, type TypeName } from "../syntax/ast.ts";
import { quoteIdentifier, quoteIfNeeded } from "../syntax/quote.ts";
import { memoize } from "../types/memoize.ts";
import * as t from "../types/mod.ts";
import { listedTypeNamed, systemTypes } from "./builtin_types.ts";
import type { Catalog } from "./catalog.ts";
import { isMissing } from "./missing.ts";
import {
  type CatalogObject,
  isOperator,
  isRelation,
  isSearchObject,
  isTable,
  isType,
  PG_CATALOG,
  type Relation,
  type Table,
  typeOidOf,
} from "./objects.ts";
import { permissionDenied, type Rights } from "./rights.ts";
import type { SharedObjects } from "./shared_objects.ts";
import { needsVersion } from "../versions.ts";
import { refuseLackingMember } from "./extensions.ts";

/** The index of a table's column. */
export function columnIndex(table: Table, name: string, position?: number): number {
  const index = table.columns.findIndex((column) => column.name === name && !column.dropped);
  if (index >= 0) return index;
  throw new SqlError("42703", `column "${name}" of relation "${table.name}" does not exist`, {
    position,
  });
}

const schemasOf = memoize((searchPath: string) =>
  (searchPath.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? []).map((name) =>
    name[0] === '"' ? name.slice(1, -1).replaceAll('""', '"') : name.toLowerCase()
  )
);

/** The grammar reads these names as the built-in types, whatever the search path finds. */
const KEYWORD_TYPES = ["bit", "interval", "numeric"];

/** The provider of the built-in objects that belong to no extension. */
export const CORE = "";

let nextEnvironment = 0;
/** A text that is forgotten gets another number, which costs its sessions their plans and nothing else. */
const environmentOf = memoize((_text: string) => nextEnvironment++, 4096);

/** Name resolution in one version of the catalog along one search path. */
export class Names {
  static #nextId = 0;
  readonly id: number = Names.#nextId++;
  /** The shared writers and routines that have been found valid here; see `compiledOnce()`. */
  readonly compiled = new Map<unknown, unknown>();
  readonly #cache = new Map<unknown, unknown>();
  #paths: { explicit: number[]; whole: number[] } | undefined;
  #environments: { whole: number; common: number } | undefined;
  #pathProviders: readonly string[] | undefined;

  constructor(
    readonly catalog: Catalog,
    readonly searchPath: string,
    readonly temporarySchema: string,
    readonly rights: Rights,
    /** The role and the settings that plans depend on, as one text. */
    readonly settings = "",
  ) {}

  /** The existing schemas that the search path lists. */
  get explicitPath(): number[] {
    return (this.#paths ??= this.#resolvePath()).explicit;
  }

  /** The schemas in the order in which they are searched. */
  get path(): number[] {
    return (this.#paths ??= this.#resolvePath()).whole;
  }

  /** The path for all but relations and types, which alone are looked for in the temporary schema. */
  get permanentPath(): number[] {
    const temporary = this.findSchema("pg_temp");
    return temporary === undefined ? this.path : this.path.filter((oid) => oid !== temporary);
  }

  /** It is put off, since one CREATE TABLE makes many versions of the catalog and looks up names in few. */
  #resolvePath(): { explicit: number[]; whole: number[] } {
    const explicit: number[] = [];
    for (const name of schemasOf(this.searchPath)) {
      const oid = this.findSchema(name === "$user" ? this.rights.role.name : name);
      if (oid !== undefined && !explicit.includes(oid) && this.mayUse(oid)) explicit.push(oid);
    }

    const temporary = this.findSchema("pg_temp");
    const implicit = temporary === undefined ? [PG_CATALOG] : [temporary, PG_CATALOG];
    return { explicit, whole: implicit.filter((oid) => !explicit.includes(oid)).concat(explicit) };
  }

  get shared(): SharedObjects {
    return this.rights.shared;
  }

  /** All that SQL is compiled for apart from definitions, as one number. */
  get environment(): number {
    return (this.#environments ??= this.#resolveEnvironments()).whole;
  }

  /** The same without the session's temporary schema. */
  get commonEnvironment(): number {
    return (this.#environments ??= this.#resolveEnvironments()).common;
  }

  #resolveEnvironments(): { whole: number; common: number } {
    const { shared } = this;
    const database = shared.findDatabase(shared.host.config.database);
    const temporary = this.findSchema("pg_temp");
    const path = this.permanentPath;
    const common = environmentOf(
      JSON.stringify([this.settings, path, database?.owner, shared.localeOf(database)]),
    );
    return { common, whole: temporary ? environmentOf(`${common} ${temporary}`) : common };
  }

  /** Whether the current role may look into a schema. */
  mayUse(oid: number): boolean {
    const schema = this.catalog.get(oid);
    return schema.name === this.temporarySchema || this.rights.has(schema, "usage");
  }

  /** Whether an object is a temporary one of another session. */
  isOfOtherSession(object: CatalogObject): boolean {
    return this.catalog.isTemporary(object) && object.schema !== this.findSchema("pg_temp");
  }

  /** Keeps something for one session, until a definition, the role or a setting changes. */
  cached<T>(key: unknown, compile: () => T): T {
    this.catalog.noteUnrecorded();
    if (!this.#cache.has(key)) this.#cache.set(key, compile());
    return this.#cache.get(key) as T;
  }

  /** Frees what it keeps, which a shared plan that refers to these names would otherwise keep alive. */
  release(): void {
    this.#cache.clear();
    this.compiled.clear();
  }

  findSchema(name: string): number | undefined {
    return this.catalog.schema(name === "pg_temp" ? this.temporarySchema : name)?.oid;
  }

  schema(name: string, position?: number): number {
    const oid = this.findSchema(name);
    if (oid === undefined) {
      throw new SqlError("3F000", `schema "${name}" does not exist`, { position });
    }
    return oid;
  }

  /** Fails if a name starts with another database. */
  local(name: Name): Name {
    if (name.database === undefined || name.database === this.shared.currentDatabase.name) {
      return name;
    }
    throw new SqlError(
      "0A000",
      `cross-database references are not implemented: "${name.database}.${nameText(name)}"`,
      { position: name.pos },
    );
  }

  /** The schemas in which a name is looked for, in search order. */
  schemasFor({ schema, pos }: Name): number[] {
    if (schema === undefined) return this.path;
    const oid = this.findSchema(schema);
    if (oid === undefined) return [];
    if (!this.mayUse(oid)) throw permissionDenied(this.catalog.get(oid), pos);
    return [oid];
  }

  /** The objects that a name can mean, in search order. */
  lookUp<T extends CatalogObject>(
    written: Name,
    test: (object: CatalogObject) => object is T,
  ): T[] {
    const { schema, name } = this.local(written);
    const found = this.catalog.named(name).filter(test);
    if (found.length === 0 && schema === undefined) return found;
    const skipsTemporary = schema === undefined && !isRelation(found[0]!) && !isType(found[0]!);
    const path = skipsTemporary ? this.permanentPath : this.schemasFor(written);
    if (found.length === 1) return path.includes(found[0]!.schema) ? found : [];
    return path.flatMap((oid) => found.filter((object) => object.schema === oid));
  }

  relation(name: Name): Relation {
    const [found] = this.lookUp(name, isRelation);
    if (found) return found;
    if (name.name.startsWith("pg_")) refuseLackingMember(this, "view", name);
    const error = new SqlError("42P01", `relation "${nameText(name)}" does not exist`, {
      position: name.pos,
    });
    const since = this.catalog.builtins.later.get(name.name);
    throw since ? needsVersion(error, since) : error;
  }

  /** Whether the search path lists another schema before `pg_catalog`. */
  get putsCatalogLater(): boolean {
    return this.searchPath.includes("pg_catalog") && this.explicitPath.indexOf(PG_CATALOG) > 0;
  }

  /** Whether the search path finds an object before those of `pg_catalog`. */
  hidesBuiltins({ schema }: CatalogObject): boolean {
    const at = this.explicitPath.indexOf(schema);
    return at >= 0 && at < this.explicitPath.indexOf(PG_CATALOG);
  }

  /**
   * The providers of the built-in objects that a name with this schema can mean, in search order.
   * Each is `CORE` or the name of an extension.
   */
  providers(schema: string | undefined): readonly string[] {
    // A compilation records this search, so it is made even if the result is known.
    const extensions = this.catalog.ofKind("extension");
    const within = (oid: number | undefined) => {
      const installed = extensions.filter((entry) => entry.schema === oid).map(({ name }) => name);
      return oid === PG_CATALOG ? [CORE, ...installed] : installed;
    };
    if (schema !== undefined) return within(this.findSchema(schema));
    return this.#pathProviders ??= this.path.flatMap(within);
  }

  findType(name: Name): t.Type | undefined {
    const builtin = systemTypes().byName.get(name.name);
    const isCatalogFirst = name.schema === undefined
      ? !this.putsCatalogLater
      : name.schema === "pg_catalog";
    if (builtin && !builtin.extension && isCatalogFirst) return builtin;

    const [object] = this.lookUp(name, isType);
    const home = builtin && this.catalog.schemaOf(builtin);
    if (
      home && this.schemasFor(name).find((oid) => oid === home || oid === object?.schema) === home
    ) {
      return builtin;
    }
    if (object) return this.catalog.type(typeOidOf(object));
    const element = name.name[0] === "_"
      ? this.findType({ ...name, name: name.name.slice(1) })
      : undefined;
    return element && t.arrayOf(element);
  }

  /** Finds a type that `pg_type` lists but that has no values here, such as `internal`. */
  findListedType({ schema = "pg_catalog", name }: Name): t.Type | undefined {
    return schema === "pg_catalog"
      ? listedTypeNamed(name, this.catalog.builtins.version)
      : undefined;
  }

  /** @param mayBePseudo Whether a type such as `internal` counts. No routine here can have one. */
  type(name: TypeName, mayBePseudo = false): t.Type {
    if (name.column) {
      const table = this.relation(name);
      if (isTable(table)) {
        return this.catalog.type(table.columns[columnIndex(table, name.column)]!.type);
      }
    }
    const type = this.findType(name);
    const owner = type?.labels && this.catalog.find(type.oid);
    if (owner?.kind === "enum" && owner.isShell) {
      throw new SqlError("42704", `type "${nameText(name)}" is only a shell`, {
        position: name.pos,
      });
    }
    if (type && (!name.array || type.arrayOid)) return name.array ? t.arrayOf(type) : type;
    refuseLackingMember(this, "type", name);
    if (isMissing("type", name.name)) {
      const listed = mayBePseudo &&
        this.findListedType(name.array ? { ...name, name: `_${name.name}` } : name);
      if (listed) return listed;
      throw unsupported(`type "${name.name}"`, name.pos);
    }
    throw new SqlError(
      "42704",
      `type "${nameText(name)}${name.array ? "[]" : ""}" does not exist`,
      { position: name.pos },
    );
  }

  isVisible(object: CatalogObject): boolean {
    const isAlike = (other: CatalogObject): other is CatalogObject => other.kind === object.kind;
    const rivals = isRelation(object)
      ? isRelation
      : isType(object)
      ? isType
      : isSearchObject(object) && isAlike;
    if (isType(object) && !isRelation(object) && systemTypes().byName.has(object.name)) {
      return this.findType({ name: object.name })?.oid === object.oid;
    }
    if (!rivals) return object.schema === 0 || this.permanentPath.includes(object.schema);
    if (rivals === isRelation) {
      // Only the schemas before its own can hide it, and mostly that is `pg_catalog` alone.
      const at = this.path.indexOf(object.schema);
      if (at <= 0) return at === 0;
      const isUnrivaled = at === 1 && this.path[0] === PG_CATALOG &&
        !this.catalog.builtins.byName.has(object.name);
      if (isUnrivaled) return true;
    }
    return this.lookUp<CatalogObject>({ name: object.name }, rivals)[0]?.oid === object.oid;
  }

  /** An object's quoted name, with its schema if it needs one. */
  print(object: CatalogObject, qualified = !this.isVisible(object)): string {
    const name = isOperator(object) ? object.name : quoteIdentifier(object.name);
    if (!qualified) return name;
    return `${
      this.catalog.isTemporary(object)
        ? "pg_temp"
        : quoteIdentifier(this.catalog.get(object.schema).name)
    }.${name}`;
  }

  /** The same for messages and OID alias types, in which a temporary schema has its number. */
  printExact(object: CatalogObject, qualified = !this.isVisible(object)): string {
    if (!qualified || !this.catalog.isTemporary(object)) return this.print(object, qualified);
    return `${this.catalog.get(object.schema).name}.${this.print(object, false)}`;
  }

  /** In a cast, `character` and `bit` alone would mean a length of one. */
  printCastTarget(type: t.Type, typmod = -1): string {
    const { oid, name } = type.element ?? type;
    if (typmod >= 0 || (oid !== t.bpchar.oid && oid !== t.bit.oid)) {
      return this.printType(type, typmod);
    }
    return quoteIdentifier(name) + (type.element ? "[]" : "");
  }

  /** A type's name as `format_type` prints it. */
  printType(type: t.Type, typmod = -1): string {
    if (type.element?.arrayOid === type.oid) return `${this.printType(type.element, typmod)}[]`;
    if (typmod >= 0 && type.modifier) {
      const text = type.modifier.format(typmod);
      return type.extension ? text.replace(type.name, () => this.printType(type)) : text;
    }
    const extension = this.catalog.extension(type.extension);
    if (extension) {
      const isFound = this.findType({ name: type.name })?.oid === type.oid;
      return this.print({ ...extension, name: type.name }, !isFound);
    }
    const owner = this.catalog.typeOwner(type.oid);
    if (owner) return this.print(owner);
    if (type.sqlName !== quoteIfNeeded(type.name)) return type.sqlName;
    const isHidden = this.putsCatalogLater && !KEYWORD_TYPES.includes(type.name) &&
      (this.findType({ name: type.name }) ?? type).oid !== type.oid;
    return (isHidden ? "pg_catalog." : "") + quoteIdentifier(type.name);
  }
}
