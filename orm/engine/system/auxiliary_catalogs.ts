// The catalogs of extended statistics, publications and event triggers.
import type { CatalogContext } from "../catalog/context.ts";
import { parentsOf } from "../catalog/inheritance.ts";
import {
  liveColumns,
  type Publication,
  type PublicationMember,
  type StatisticsObject,
  type StoredSql,
  type Table,
} from "../catalog/objects.ts";
import { isPublishable, membership } from "../catalog/publications.ts";
import { STATISTICS_KINDS } from "../commands/statistics_objects.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { clauses } from "../deparser/text.ts";
import type { Library } from "../functions/library.ts";
import { quoteIdentifier, withQuoting } from "../syntax/quote.ts";
import { definer } from "./catalog_functions.ts";
import { FIRING_CODES, named } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { located } from "./pg_views.ts";
import { nodeTree, type SystemRow, type SystemTable } from "./system_table.ts";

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

/** Changes of partitions are published either as their own, or as those of the highest published table. */
function publishedTable(
  backend: SystemContext,
  publication: Publication,
  table: Table,
): SystemRow[] {
  const { catalog } = backend;
  const member = membership(catalog, publication, table);
  const isHidden = publication.viaRoot
    ? table.bound && membership(catalog, publication, parentsOf(catalog, table)[0]!)
    : table.partitionKey;
  if (!member || isHidden) return [];
  const { targetColumns, where } = member !== true && member.target === table.oid ? member : {};
  return [{
    ...located(backend, table, "table"),
    pubname: publication.name,
    attnames: (targetColumns ?? liveColumns(table)).map((i) => table.columns[i]!.name),
    rowfilter: filterText(backend, table.oid, where),
  }];
}

export const AUXILIARY_CATALOGS: Record<string, SystemTable> = {
  pg_statistic_ext: {
    oid: 3381,
    prefix: "stx",
    columns:
      "oid,relid:oid name:name namespace,owner:oid stattarget:int4 keys:int2vector kind:char[] exprs",
    rows: (backend) =>
      backend.catalog.ofKind("statistics object").map((one) => ({
        ...named(backend, one),
        relid: one.table,
        stattarget: one.target,
        keys: one.keys.flatMap((key) => typeof key === "number" ? key + 1 : []),
        kind: one.kinds,
        exprs: nodeTree((pretty) =>
          one.keys.flatMap((key) =>
            typeof key === "number" ? [] : filterText(backend, one.table, key, pretty)
          ).join(", ")
        ),
      })),
  },
  pg_publication: {
    oid: 6104,
    prefix: "pub",
    columns: "oid:oid name:name owner:oid alltables,insert,update,delete,truncate,viaroot:bool",
    rows: (backend) =>
      backend.catalog.ofKind("publication").map((one) => ({
        ...named(backend, one),
        ...Object.fromEntries(one.events.map((event) => [event, true])),
        alltables: one.allTables,
        viaroot: one.viaRoot,
      })),
  },
  pg_publication_namespace: {
    oid: 6237,
    prefix: "pn",
    columns: "oid,pubid,nspid:oid",
    rows: (backend) =>
      membersOf(backend, "schema").map(({ oid, parent, target }) => ({
        oid,
        pubid: parent,
        nspid: target,
      })),
  },
  pg_publication_rel: {
    oid: 6106,
    columns: "oid,prpubid,prrelid:oid prqual prattrs:int2vector",
    rows: (backend) =>
      membersOf(backend, "table").map(({ oid, parent, target, targetColumns, where }) => ({
        oid,
        prpubid: parent,
        prrelid: target,
        prqual: nodeTree((pretty) => filterText(backend, target, where, pretty)),
        prattrs: targetColumns?.map((column) => column + 1),
      })),
  },
  pg_publication_tables: {
    columns: "pubname,schemaname,tablename:name attnames:name[] rowfilter",
    rows: (backend) =>
      backend.catalog.ofKind("publication").flatMap((one) =>
        backend.catalog.ofKind("table").flatMap((table) => publishedTable(backend, one, table))
      ),
  },
  pg_event_trigger: {
    oid: 3466,
    prefix: "evt",
    columns: "oid:oid name,event:name owner,foid:oid enabled:char tags:text[]",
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
  define(
    "pg_relation_is_publishable(regclass) -> bool",
    ({ catalog }, oid) => catalog.find(oid) && isPublishable(catalog, catalog.get(oid)),
  );
}
