// The catalogs of extended statistics, publications and event triggers.
import type { CatalogContext } from "../catalog/context.ts";
import {
  liveColumns,
  type Publication,
  type PublicationMember,
  type StatisticsObject,
  type StoredSql,
} from "../catalog/objects.ts";
import {
  isPublishable,
  type Publishing,
  publishing,
  sentColumns,
} from "../catalog/publications.ts";
import { STATISTICS_KINDS } from "../commands/statistics_objects.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { clauses } from "../deparser/text.ts";
import { type Library, STABLE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier, withQuoting } from "../syntax/quote.ts";
import { SqlArray, SqlRow, type Value } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import { FIRING_CODES, named } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { located } from "./pg_views.ts";
import { type Candidates, nodeTree, type SystemTable, withName } from "./system_table.ts";

function isOneCall(text: string): boolean {
  let outline = text.replace(/'[^']*'|"[^"]*"/g, "x");
  while (/\([^()]*\)/.test(outline)) outline = outline.replace(/\([^()]*\)/g, "#");
  return /^[\w.]+#$/.test(outline);
}

function keyTexts(backend: SystemContext, { table: oid, keys }: StatisticsObject): string {
  const table = backend.catalog.get(oid);
  return keys.map((key) => {
    if (typeof key === "number") return quoteIdentifier(table.columns[key]!.name);
    const text = rowDefinition(backend, key, table, true);
    return isOneCall(text) ? text : `(${text})`;
  }).join(", ");
}

function statisticsDefinition(backend: SystemContext, object: StatisticsObject): string {
  const { names, catalog } = backend;
  const kinds = [...STATISTICS_KINDS].flatMap(([kind, code]) =>
    object.kinds.includes(code) ? kind : []
  );
  return clauses(
    `CREATE STATISTICS ${names.print(object, true)}`,
    kinds.length % STATISTICS_KINDS.size > 0 && `(${kinds.join(", ")})`,
    `ON ${keyTexts(backend, object)} FROM ${names.print(catalog.get(object.table))}`,
  );
}

function membersOf({ catalog }: CatalogContext, kind: "table" | "schema"): PublicationMember[] {
  return catalog.ofKind("publication member").filter(({ target }) =>
    catalog.find(target)!.kind === kind
  );
}

function filterText(
  backend: SystemContext,
  target: number,
  where: StoredSql | undefined,
  pretty = false,
): string | undefined {
  return where && rowDefinition(backend, where, backend.catalog.get(target), pretty);
}

/** The tables under whose names a publication sends changes. */
function publishedTables(
  { catalog }: SystemContext,
  publication: Publication,
  among: Candidates = catalog,
): Publishing[] {
  return among.ofKind("table").flatMap((table) => publishing(catalog, publication, table) ?? [])
    .filter(({ level }) => level === 0);
}

/** Version 15 lists the generated columns too, although it does not send them. */
function listedColumns(
  { version }: SystemContext,
  publication: Publication,
  how: Publishing,
): readonly number[] {
  return version >= 16
    ? sentColumns(publication, how)
    : how.targetColumns ?? liveColumns(how.table);
}

/** The rows of `pg_get_publication_tables()`. A partition is left out if another publication sends it as its parent. */
function publicationTableRows(backend: SystemContext, names: string[]): Value[][] {
  const { catalog, version } = backend;
  const publications = names.map((name) => {
    const found = catalog.ofKind("publication").find((one) => one.name === name);
    if (!found) throw new SqlError("42704", `publication "${name}" does not exist`);
    return found;
  });
  const isHidden = ({ table }: Publishing) =>
    publications.some((one) => publishing(catalog, one, table)?.level);
  return publications.flatMap((publication) =>
    publishedTables(backend, publication).filter((how) => !isHidden(how)).map((how) => {
      const { table: { oid }, targetColumns, where } = how;
      const numbers = (version >= 16 ? sentColumns(publication, how) : targetColumns)?.map((i) =>
        i + 1
      );
      const attributes = numbers?.length ? new SqlArray(numbers, [numbers.length], [0]) : null;
      const filter = nodeTree(backend, (pretty) => filterText(backend, oid, where, pretty));
      return [publication.oid, oid, attributes, filter ?? null];
    })
  );
}

export const AUXILIARY_CATALOGS: Record<string, SystemTable> = {
  pg_statistic_ext: {
    oid: 3381,
    prefix: "stx",
    columns: {
      oid: "oid",
      relid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      stattarget: "int4",
      keys: "int2vector",
      kind: "char[]",
      exprs: "pg_node_tree",
    },
    rows: (backend) =>
      backend.catalog.ofKind("statistics object").map((one) => ({
        ...named(backend, one),
        relid: one.table,
        stattarget: one.target,
        keys: one.keys.flatMap((key) => typeof key === "number" ? key + 1 : []),
        kind: one.kinds,
        exprs: nodeTree(backend, (pretty) =>
          one.keys.flatMap((key) =>
            typeof key === "number" ? [] : filterText(backend, one.table, key, pretty)
          ).join(", ")),
      })),
  },
  pg_publication: {
    oid: 6104,
    prefix: "pub",
    columns: {
      oid: "oid",
      name: "name",
      owner: "oid",
      alltables: "bool",
      insert: "bool",
      update: "bool",
      delete: "bool",
      truncate: "bool",
      viaroot: "bool",
    },
    rows: (backend) =>
      backend.catalog.ofKind("publication").map((one) => ({
        ...named(backend, one),
        ...Object.fromEntries(one.events.map((event) => [event, true])),
        alltables: one.allTables,
        viaroot: one.viaRoot,
        gencols: one.generatedColumns ? "s" : "n",
      })),
  },
  pg_publication_namespace: {
    oid: 6237,
    prefix: "pn",
    columns: { oid: "oid", pubid: "oid", nspid: "oid" },
    rows: (backend) =>
      membersOf(backend, "schema").map(({ oid, parent, target }) => ({
        oid,
        pubid: parent,
        nspid: target,
      })),
  },
  pg_publication_rel: {
    oid: 6106,
    columns: {
      oid: "oid",
      prpubid: "oid",
      prrelid: "oid",
      prqual: "pg_node_tree",
      prattrs: "int2vector",
    },
    rows: (backend) =>
      membersOf(backend, "table").map(({ oid, parent, target, targetColumns, where }) => ({
        oid,
        prpubid: parent,
        prrelid: target,
        prqual: nodeTree(backend, (pretty) => filterText(backend, target, where, pretty)),
        prattrs: targetColumns?.map((column) => column + 1),
      })),
  },
  pg_publication_tables: {
    columns: {
      pubname: "name",
      schemaname: "name",
      tablename: "name",
      attnames: "name[]",
      rowfilter: "text",
    },
    keys: { tablename: withName },
    rows: (backend, among) =>
      backend.catalog.ofKind("publication").flatMap((one) =>
        publishedTables(backend, one, among).map((how) => ({
          ...located(backend, how.table, "table"),
          pubname: one.name,
          attnames: listedColumns(backend, one, how).map((i) => how.table.columns[i]!.name),
          rowfilter: filterText(backend, how.table.oid, how.where),
        }))
      ),
  },
  pg_event_trigger: {
    oid: 3466,
    prefix: "evt",
    columns: {
      oid: "oid",
      name: "name",
      event: "name",
      owner: "oid",
      foid: "oid",
      enabled: "char",
      tags: "text[]",
    },
    rows: (backend) =>
      backend.catalog.ofKind("event trigger").map((one) => ({
        ...named(backend, one),
        event: one.event,
        foid: one.routine,
        enabled: FIRING_CODES[`${one.enabled}`],
        tags: one.tags,
      })),
  },
};

export function addAuxiliaryFunctions(library: Library): void {
  const define = definer(library);
  for (const [suffix, print] of [["", statisticsDefinition], ["_columns", keyTexts]] as const) {
    define(`pg_get_statisticsobjdef${suffix}(oid) -> text`, (backend, oid) => {
      const object = backend.catalog.find(oid);
      return object?.kind === "statistics object"
        ? withQuoting(backend, () => print(backend, object))
        : null;
    });
  }
  // In version 15 it takes one name, and has no `pubid`.
  library.set(
    "pg_get_publication_tables(...pubname text) -> (pubid oid, relid oid, attrs int2vector, qual text)",
    ({ context, result }) => (...names) =>
      publicationTableRows(context as SystemContext, names).map((row) =>
        new SqlRow(result.fields!, row)
      ),
    STABLE,
  );
  define(
    "pg_relation_is_publishable(regclass) -> bool",
    ({ catalog }, oid) => catalog.find(oid) && isPublishable(catalog, catalog.get(oid)),
  );
}
