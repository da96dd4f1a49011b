/** The part of a database that pg_dump's patterns choose. */
import { Failure } from "../errors.ts";
import { conditionOf } from "../postgres/name_pattern.ts";
import { FIRST_USER_OID, groupBy, type Source } from "./catalog/source.ts";
import type { OptionsOf } from "./program.ts";

type ScopeOptions = Pick<OptionsOf<"pg_dump">, "has" | "all">;
type PatternOption = Parameters<ScopeOptions["all"]>[0];

interface RelationRow {
  readonly oid: string;
  readonly schema: string;
  readonly name: string;
  readonly kind: string;
  readonly isUnlogged: boolean;
  readonly isOfExtension: boolean;
}

export interface Scope {
  /** Whether no pattern names the things to dump. Those without a schema are dumped only then. */
  readonly isWhole: boolean;
  readonly namesSchemas: boolean;
  readonly hasLargeObjects: boolean;
  /** The OIDs of tables, views and sequences. */
  readonly relations: ReadonlySet<string>;
  /** The OIDs of the relations whose rows or values are left out. */
  readonly withoutData: ReadonlySet<string>;
  /** The qualified names of the tables to lock. */
  readonly tables: readonly string[];
  /** Returns whether the objects of a schema that belong to no relation are dumped. */
  hasSchema(name: string): boolean;
  hasExtension(name: string): boolean;
}

/** Finds names by patterns. It runs with the user's search path, so its SQL names every schema. */
class Matcher {
  constructor(readonly source: Source, readonly options: ScopeOptions) {}

  async names(option: PatternOption, table: string, column: string): Promise<Set<string>> {
    return await this.#match(
      option,
      (pattern) =>
        `SELECT ${column} FROM pg_catalog.${table} WHERE ${conditionOf(pattern, column)}`,
    );
  }

  /** Returns OIDs. The option also has a form that includes children and partitions. */
  async relations(option: "table" | "exclude-table" | "exclude-table-data"): Promise<Set<string>> {
    const select = (pattern: string) =>
      `SELECT c.oid FROM pg_catalog.pg_class c
        JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
        WHERE relkind IN ('r', 'p', 'f', 'v', 'm', 'S')
          AND ${conditionOf(pattern, "relname", "pg_catalog.pg_table_is_visible(c.oid)")}`;
    const alone = await this.#match(option, select);
    const ancestors = await this.#match(`${option}-and-children`, select);
    return new Set([...alone, ...await this.#withDescendants(ancestors)]);
  }

  async #withDescendants(oids: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    if (oids.size === 0) return oids;
    const links = await this.source.select<{ parent: string; child: string }>(
      "SELECT inhparent AS parent, inhrelid AS child FROM pg_catalog.pg_inherits",
    );
    const byParent = groupBy(links, ({ parent }) => parent);

    const family = new Set(oids);
    for (const oid of family) for (const { child } of byParent.get(oid) ?? []) family.add(child);
    return family;
  }

  async #match(option: PatternOption, queryOf: (pattern: string) => string): Promise<Set<string>> {
    const isStrict = this.options.has("strict-names") && !option.startsWith("exclude-");
    const found = new Set<string>();
    for (const pattern of this.options.all(option)) {
      const { rows } = await this.source.connection.select(queryOf(pattern));
      if (isStrict && rows.length === 0) throw noMatch(option.split("-")[0]!, [pattern]);
      for (const [value] of rows) found.add(value!);
    }
    return found;
  }
}

function noMatch(kind: string, patterns: readonly string[]): Failure {
  // Scripts look for the first words.
  return new Failure(`error: no matching ${kind}s were found for ${patterns.join(", ")}`);
}

function refuseNoMatch(kind: string, patterns: string[], found: ReadonlySet<string>): void {
  if (patterns.length > 0 && found.size === 0) throw noMatch(kind, patterns);
}

function readRelationRows(source: Source): Promise<RelationRow[]> {
  return source.select<RelationRow>(
    `SELECT c.oid, nspname AS schema, relname AS name, relkind AS kind,
        relpersistence = 'u' AS "isUnlogged",
        c.oid IN (SELECT objid FROM pg_catalog.pg_depend
          WHERE deptype = 'e' AND classid = 'pg_catalog.pg_class'::regclass) AS "isOfExtension"
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
      WHERE c.oid >= ${FIRST_USER_OID} AND relpersistence <> 't'
        AND relkind IN ('r', 'p', 'f', 'v', 'm', 'S')`,
  );
}

/** @throws {Failure} If the patterns for one kind of object match nothing. */
export async function readScope(source: Source, options: ScopeOptions): Promise<Scope> {
  const matcher = new Matcher(source, options);
  const tables = await matcher.relations("table");
  const schemas = await matcher.names("schema", "pg_namespace", "nspname");
  const extensions = await matcher.names("extension", "pg_extension", "extname");
  refuseNoMatch("table", [...options.all("table"), ...options.all("table-and-children")], tables);
  refuseNoMatch("schema", options.all("schema"), schemas);
  refuseNoMatch("extension", options.all("extension"), extensions);

  const excludedTables = await matcher.relations("exclude-table");
  const excludedSchemas = await matcher.names("exclude-schema", "pg_namespace", "nspname");
  const excludedExtensions = await matcher.names("exclude-extension", "pg_extension", "extname");
  const isWhole = tables.size + schemas.size + extensions.size === 0;
  const hasSchema = (name: string) =>
    tables.size === 0 && (schemas.size === 0 || schemas.has(name)) && !excludedSchemas.has(name);

  const all = await readRelationRows(source);
  const chosen = all.filter(({ oid, schema }) =>
    (tables.has(oid) || hasSchema(schema)) && !excludedTables.has(oid)
  );
  const unlogged = all.filter(({ isUnlogged }) =>
    isUnlogged && options.has("no-unlogged-table-data")
  );
  return {
    isWhole,
    namesSchemas: schemas.size > 0,
    hasLargeObjects: (isWhole || options.has("large-objects") || options.has("blobs")) &&
      !options.has("no-large-objects") && !options.has("no-blobs"),
    relations: new Set(chosen.map(({ oid }) => oid)),
    withoutData: new Set([
      ...await matcher.relations("exclude-table-data"),
      ...unlogged.map(({ oid }) => oid),
    ]),
    tables: chosen.filter(({ kind, isOfExtension }) => "rp".includes(kind) && !isOfExtension)
      .map((row) => source.qualify(row)),
    hasSchema,
    hasExtension: (name) => (isWhole || extensions.has(name)) && !excludedExtensions.has(name),
  };
}
