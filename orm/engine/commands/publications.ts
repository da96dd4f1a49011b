// CREATE and ALTER PUBLICATION.
import { condition } from "../analyzer/coercion.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import type { Publication, PublicationMember, Table } from "../catalog/objects.ts";
import { isPublishable } from "../catalog/publications.ts";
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

export function withPublicationOptions(old: Publication, options: Options = {}): Publication {
  const { publish, publish_via_partition_root: viaRoot, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown) throw syntaxError(`unrecognized publication parameter: "${unknown}"`);
  const listed: string[] = publish === undefined
    ? old.events
    : publish.toLowerCase().match(/[^\s,]+/g) ?? [];
  const odd = listed.find((word) => !EVENTS.some((event) => event === word));
  if (odd) throw syntaxError(`unrecognized value for publication option "publish": "${odd}"`);
  return {
    ...old,
    events: EVENTS.filter((event) => listed.includes(event)),
    viaRoot: viaRoot === undefined ? old.viaRoot : isOn(viaRoot, "publish_via_partition_root"),
  };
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
  if (scope) condition(scope, where!.node, "PUBLICATION WHERE");
  return {
    target: table.oid,
    targetColumns: columns?.map((name) => columnIndex(table, name)).sort((a, b) => a - b),
    where: stored,
  };
}

function contentsOf(backend: CommandContext, node: Published): Content[] {
  const { names, catalog } = backend;
  if ("schema" in node) {
    names.rights.requireSuperuser("add or set schemas");
    const target = node.schema === undefined ? names.explicitPath[0] : names.schema(node.schema);
    if (target === undefined) {
      throw new SqlError("3F000", "no schema has been selected for CURRENT_SCHEMA");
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
      detail: "Tables cannot be added to or dropped from FOR ALL TABLES publications.",
    });
  }
  const current = () => backend.catalog.children(publication.oid, "publication member");
  if (verb === "set") { for (const one of current()) removeObject(backend, one); }
  const contents = new Map(
    members.flatMap((node) => contentsOf(backend, node)).map((one) => [one.target, one]),
  );
  for (const [target, content] of contents) {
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
  const publication = withPublicationOptions({
    kind: "publication",
    ...newPlace(backend, name),
    allTables,
    events: [...EVENTS],
    viaRoot: false,
  }, options);
  changeMembers(backend, saveObject(backend, publication), { verb: "add", members });
}
