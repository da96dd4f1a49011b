// CREATE and ALTER PUBLICATION.
import { condition } from "../analyzer/coercion.ts";
import { SYSTEM_COLUMNS } from "../analyzer/system_columns.ts";
import { userCollation } from "../catalog/collations.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  PG_CATALOG,
  type Publication,
  type PublicationMember,
  type Table,
} from "../catalog/objects.ts";
import { isPublishable } from "../catalog/publications.ts";
import { contains, type Expr } from "../plan/expr.ts";
import { firstRepeat } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import type { Of } from "../syntax/ast.ts";
import type { Published } from "../syntax/auxiliary_objects.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Alteration, Definition } from "../syntax/statement_ast.ts";
import type { Options } from "../syntax/storage_clauses.ts";
import { newPlace, removeObject, saveObject } from "./catalog_changes.ts";
import { rowScope } from "./constraints.ts";
import type { CommandContext } from "./context.ts";

const EVENTS = ["insert", "update", "delete", "truncate"] as const;

type Content = Pick<PublicationMember, "target" | "targetColumns" | "where">;

function publishesGenerated(value: string): boolean {
  if (/^(?:none|stored)$/i.test(value)) return value.toLowerCase() === "stored";
  throw new SqlError(
    "42601",
    `invalid value for publication parameter "publish_generated_columns": "${value}"`,
    { detail: 'Choose "none" or "stored".' },
  );
}

export function withPublicationOptions(
  backend: CommandContext,
  old: Publication,
  options: Options = {},
): Publication {
  const { publish, publish_via_partition_root: viaRoot, ...others } = options;
  const generated = others["publish_generated_columns"];
  if (backend.version >= 18) delete others["publish_generated_columns"];
  const [unknown] = Object.keys(others);
  if (unknown) throw syntaxError(`unrecognized publication parameter: "${unknown}"`);
  const listed: string[] = publish === undefined
    ? old.events
    : publish.toLowerCase().match(/[^\s,]+/g) ?? [];
  const odd = listed.find((word) => !EVENTS.some((event) => event === word));
  if (odd) throw syntaxError(`unrecognized value for publication option "publish": "${odd}"`);
  const isViaRoot = viaRoot === undefined
    ? old.viaRoot
    : isOn(viaRoot, "publish_via_partition_root");
  if (old.viaRoot && !isViaRoot) checkWithoutRoot(backend, old);
  return {
    ...old,
    events: EVENTS.filter((event) => listed.includes(event)),
    viaRoot: isViaRoot,
    generatedColumns: generated === undefined
      ? old.generatedColumns
      : publishesGenerated(generated),
  };
}

/** The columns that replication does not carry, each with its kind. */
function unpublishableColumns({ columns }: Table, version: number): Map<string, string> {
  const computed = columns.filter(({ dropped, generated, virtual }) =>
    !dropped && (version < 18 ? generated : virtual)
  );
  return new Map([
    ...computed.map(({ name, virtual }) =>
      [name, virtual ? "virtual generated" : "generated"] as const
    ),
    ...Array.from(SYSTEM_COLUMNS.keys(), (name) => [name, "system"] as const),
  ]);
}

function listedColumns({ version }: CommandContext, table: Table, names: string[]): number[] {
  const repeated = firstRepeat(names);
  if (repeated) {
    throw new SqlError("42710", `duplicate column "${repeated}" in publication column list`);
  }

  for (const [name, kind] of unpublishableColumns(table, version)) {
    if (names.includes(name)) {
      throw new SqlError("42P10", `cannot use ${kind} column "${name}" in publication column list`);
    }
  }
  return names.map((name) => columnIndex(table, name)).sort((a, b) => a - b);
}

/** A filter must give the same answer for a row whoever asks, and whatever is defined later. */
function checkFilter({ catalog }: CommandContext, filter: Expr): void {
  const isUnsafe = (one: Expr) =>
    one.kind === "call" && (one.volatility ?? one.routine) !== undefined;
  const detail = contains(
      filter,
      ({ type }) =>
        type.oid >= FIRST_USER_OID ||
        Boolean(
          type.extension ?? (type.collation && userCollation(catalog, type.collation.name)),
        ),
    )
    ? "A row filter can use only built-in types and collations."
    : contains(filter, isUnsafe) &&
      "A row filter can call only built-in functions that are immutable.";
  if (detail) throw new SqlError("0A000", "invalid publication WHERE expression", { detail });
}

function tableContent(
  backend: CommandContext,
  table: Table,
  { columns, where }: Extract<Published, { table: unknown }>,
): Content {
  backend.names.rights.requireOwner(table);
  backend.transaction.lockTable(table, "share update exclusive");
  const [scope, stored] = where
    ? rowScope(backend, table, where.sql, "publication WHERE expression")
    : [];
  if (scope) checkFilter(backend, condition(scope, where!.node, "PUBLICATION WHERE"));
  return {
    target: table.oid,
    targetColumns: columns && listedColumns(backend, table, columns),
    where: stored,
  };
}

/** A table may be named twice only without a filter and a column list. */
function distinctContents({ catalog }: CommandContext, contents: Content[]): Content[] {
  const distinct = new Map<number, Content>();
  for (const content of contents) {
    const other = distinct.get(content.target);
    const conflict = other &&
      ((other.where ?? content.where)
        ? "WHERE clauses"
        : (other.targetColumns ?? content.targetColumns) && "column lists");
    if (conflict) {
      const { name } = catalog.get(content.target);
      throw new SqlError("42710", `conflicting or redundant ${conflict} for table "${name}"`);
    }
    distinct.set(content.target, content);
  }
  return [...distinct.values()];
}

/** Refuses a filter or a column list that would not be applied. `members` are all that the publication will have. */
function checkAddition(
  { catalog }: CommandContext,
  { name, viaRoot }: Publication,
  { target, targetColumns, where }: Content,
  members: Content[],
): void {
  const object = catalog.get<CatalogObject>(target);
  if (object.kind !== "table") return;
  const isIgnored = object.partitionKey && !viaRoot;
  if (where && isIgnored) {
    throw new SqlError(
      "22023",
      `cannot use publication WHERE clause for relation "${object.name}"`,
      {
        detail: "To filter a partitioned table, turn on publish_via_partition_root.",
      },
    );
  }
  const detail = members.some((one) => catalog.find(one.target)!.kind === "schema")
    ? "A publication has either column lists or whole schemas, not both."
    : isIgnored &&
      "To choose columns of a partitioned table, turn on publish_via_partition_root.";
  if (!targetColumns || !detail) return;
  const relation = `${catalog.get(object.schema).name}.${object.name}`;
  const message = `cannot use column list for relation "${relation}" in publication "${name}"`;
  throw new SqlError("22023", message, { detail });
}

function checkChange(
  backend: CommandContext,
  publication: Publication,
  verb: Of<Alteration, "publish">["verb"],
  contents: Content[],
): void {
  const { catalog } = backend;
  if (verb === "drop") {
    if (contents.some(({ where }) => where)) {
      throw syntaxError("cannot use a WHERE clause when removing a table from a publication");
    }
    if (contents.some(({ targetColumns }) => targetColumns)) {
      throw syntaxError("column list must not be specified in ALTER PUBLICATION ... DROP");
    }
    return;
  }

  const old = catalog.children(publication.oid, "publication member");
  for (const content of contents) {
    checkAddition(backend, publication, content, [...old, ...contents]);
  }
  const addsSchema = contents.some(({ target }) => catalog.find(target)!.kind === "schema");
  if (addsSchema && old.some(({ targetColumns }) => targetColumns)) {
    throw new SqlError("22023", `cannot add schema to publication "${publication.name}"`, {
      detail: "This publication has a column list, so it cannot take a whole schema.",
    });
  }
}

/** Without `publish_via_partition_root`, the filter and the columns of a partitioned table would be ignored. */
function checkWithoutRoot({ catalog }: CommandContext, { oid, name }: Publication): void {
  for (const { target, targetColumns, where } of catalog.children(oid, "publication member")) {
    const table = catalog.get(target);
    if (!table.partitionKey || !(where ?? targetColumns)) continue;
    const option = '"publish_via_partition_root"';
    throw new SqlError(
      "22023",
      `cannot set parameter ${option} to false for publication "${name}"`,
      {
        detail: `The ${where ? "WHERE clause" : "column list"} of the partitioned table ` +
          `"${table.name}" needs ${option} to stay on.`,
      },
    );
  }
}

function contentsOf(backend: CommandContext, node: Published): Content[] {
  const { names, catalog } = backend;
  if ("schema" in node) {
    names.rights.requireSuperuser("add or set schemas");
    const target = node.schema === undefined ? names.explicitPath[0] : names.schema(node.schema);
    if (target === undefined) {
      throw new SqlError("3F000", "no schema has been selected for CURRENT_SCHEMA");
    }
    if (target === PG_CATALOG) {
      throw new SqlError("22023", 'cannot add schema "pg_catalog" to publication', {
        detail: "The system's tables are not replicated.",
      });
    }
    return [{ target }];
  }
  const table = names.relation(node.table);
  if (table.kind !== "table" || !isPublishable(catalog, table)) {
    throw new SqlError("22023", `cannot add relation "${table.name}" to publication`);
  }
  const tables = node.table.only || table.partitionKey ? [table] : withDescendants(catalog, table);
  return tables.map((one) => tableContent(backend, one, node));
}

export function changeMembers(
  backend: CommandContext,
  publication: Publication,
  { verb, members }: Omit<Of<Alteration, "publish">, "kind">,
): void {
  if (publication.allTables && members.length > 0) {
    throw new SqlError("55000", `publication "${publication.name}" is defined as FOR ALL TABLES`, {
      detail: "A publication FOR ALL TABLES has no list of tables to change.",
    });
  }
  const current = () => backend.catalog.children(publication.oid, "publication member");
  if (verb === "set") { for (const one of current()) removeObject(backend, one); }
  const contents = distinctContents(backend, members.flatMap((node) => contentsOf(backend, node)));
  checkChange(backend, publication, verb, contents);
  for (const content of contents) {
    const { target } = content;
    const { kind, name } = backend.catalog.find(target)!;
    const subject = `${kind === "schema" ? kind : "relation"} "${name}"`;
    const old = current().find((one) => one.target === target);
    if (verb === "drop") {
      if (!old) throw new SqlError("42704", `${subject} is not part of the publication`);
      removeObject(backend, old);
    } else if (old) {
      throw new SqlError(
        "42710",
        `${subject} is already member of publication "${publication.name}"`,
      );
    } else {
      const place = newPlace(backend, String(target), 0, publication.oid);
      saveObject(backend, { kind: "publication member", ...place, ...content });
    }
  }
}

export function createPublication(
  backend: CommandContext,
  { name, allTables, members, options }: Of<Definition, "createPublication">,
): void {
  const { rights, shared } = backend.names;
  rights.require(shared.currentDatabase, "create");
  if (allTables) rights.requireSuperuser("create FOR ALL TABLES publication");
  const publication = withPublicationOptions(backend, {
    kind: "publication",
    ...newPlace(backend, name),
    allTables,
    events: [...EVENTS],
    viaRoot: false,
  }, options);
  changeMembers(backend, saveObject(backend, publication), { verb: "add", members });
}
