// CREATE TRIGGER.
import { findTable } from "../catalog/find_table.ts";
import { withDescendants } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import type { Routine, StoredSql, Table } from "../catalog/objects.ts";
import { firstRepeat } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import type { Name, Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findObject, newPlace, type Place, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { storeRowCondition } from "./rules.ts";

type Node = Of<Definition, "createTrigger">;

type Trait =
  | "before"
  | "after"
  | "instead of"
  | "insert"
  | "update"
  | "delete"
  | "truncate"
  | "several events"
  | "row"
  | "statement"
  | "when"
  | "update of"
  | "old table"
  | "new table"
  | "transition"
  | "on table"
  | "on view"
  | "child"
  | "partition"
  | "partitioned";

function traitsOf(
  table: Table,
  { traits: { timing, events, forEachRow, transitions }, when, columns }: Node,
): Set<Trait> {
  const optional: [Trait, unknown][] = [
    ["several events", events[1]],
    ["when", when],
    ["update of", columns[0]],
    ["transition", transitions],
    ["old table", transitions?.old],
    ["new table", transitions?.new],
    [table.bound ? "partition" : "child", table.inherits?.[0]],
    ["partitioned", table.partitionKey],
  ];
  return new Set<Trait>([
    timing,
    ...events,
    forEachRow ? "row" : "statement",
    table.kind === "view" ? "on view" : "on table",
    ...optional.flatMap(([trait, isPresent]) => isPresent ? trait : []),
  ]);
}

/** The cells of the table in the manual's CREATE TRIGGER that a kind of relation lacks. */
const UNAVAILABLE: Trait[][] = [
  ["on view", "before", "row"],
  ["on view", "after", "row"],
  ["on view", "truncate"],
  ["on view", "transition"],
  ["on table", "instead of"],
];

/** The traits that no trigger combines, by the alphabet within each code. */
const CONFLICTS: { traits: Trait[]; code: string; message: string }[] = [
  {
    traits: ["child", "row", "transition"],
    code: "0A000",
    message: "ROW triggers with transition tables are not supported on inheritance children",
  },
  {
    traits: ["instead of", "statement"],
    code: "0A000",
    message: "INSTEAD OF triggers must be FOR EACH ROW",
  },
  {
    traits: ["instead of", "when"],
    code: "0A000",
    message: "INSTEAD OF triggers cannot have WHEN conditions",
  },
  {
    traits: ["partition", "row", "transition"],
    code: "0A000",
    message: "ROW triggers with transition tables are not supported on partitions",
  },
  {
    traits: ["row", "truncate"],
    code: "0A000",
    message: "TRUNCATE FOR EACH ROW triggers are not supported",
  },
  {
    traits: ["several events", "transition"],
    code: "0A000",
    message: "transition tables cannot be specified for triggers with more than one event",
  },
  {
    traits: ["transition", "truncate"],
    code: "0A000",
    message: "TRUNCATE triggers with transition tables are not supported",
  },
  {
    traits: ["update of", "instead of"],
    code: "0A000",
    message: "INSTEAD OF triggers cannot have column lists",
  },
  {
    traits: ["update of", "transition"],
    code: "0A000",
    message: "transition tables cannot be specified for triggers with column lists",
  },
  {
    traits: ["before", "transition"],
    code: "42P17",
    message: "transition table name can only be specified for an AFTER trigger",
  },
  {
    traits: ["delete", "new table"],
    code: "42P17",
    message: "NEW TABLE can only be specified for an INSERT or UPDATE trigger",
  },
  {
    traits: ["insert", "old table"],
    code: "42P17",
    message: "OLD TABLE can only be specified for a DELETE or UPDATE trigger",
  },
];

function checkTraits(table: Table, node: Node): void {
  const present = traitsOf(table, node);
  const hasAll = (traits: Trait[]) => traits.every((trait) => present.has(trait));

  const cell = UNAVAILABLE.find(hasAll);
  if (cell) {
    throw new SqlError("42809", `"${table.name}" is a ${table.kind}`, {
      detail: `A ${table.kind} takes no ${cell.slice(1).join(" ").toUpperCase()} trigger.`,
    });
  }
  if (hasAll(["partitioned", "row", "transition"])) {
    throw new SqlError("0A000", `"${table.name}" is a partitioned table`, {
      detail: "Only its statement triggers can have transition tables.",
    });
  }

  const conflict = CONFLICTS.find(({ traits }) => hasAll(traits));
  if (conflict) throw new SqlError(conflict.code, conflict.message);
}

/** Finds the function of a trigger or an event trigger. */
export function triggerFunction(backend: CommandContext, name: Name, result: t.Type): Routine {
  const routine = findObject(backend, { kind: "function", name, args: [] }) as Routine;
  if (routine.returns === result.oid) return routine;
  throw new SqlError("42P17", `function ${routine.name} must return type ${result.name}`);
}

function storeWhen(
  backend: CommandContext,
  table: Table,
  { when, traits: { events, forEachRow, timing } }: Node,
): StoredSql | undefined {
  if (!when) return undefined;

  const rows = ["old", "new"].filter((name) =>
    forEachRow && !events.includes(name === "old" ? "insert" : "delete")
  );
  return storeRowCondition(backend, table, rows, when, { timing, forEachRow });
}

/** OR REPLACE keeps the identity of a table's own trigger. */
function placeOf(backend: CommandContext, table: Table, { name, replace }: Node): Place {
  const old = backend.catalog.children(table.oid, "trigger").find((other) =>
    replace && other.name === name
  );
  if (!old?.copyOf) return old ?? newPlace(backend, name, 0, table.oid);
  throw new SqlError(
    "42710",
    `trigger "${name}" for relation "${table.name}" is an internal or a child trigger`,
  );
}

export function createTrigger(backend: CommandContext, node: Node): void {
  const table = findTable(backend, node.table, "table", "view");
  const routine = triggerFunction(backend, node.routine, t.trigger);
  const isHandedDown = table.partitionKey && node.traits.forEachRow;
  for (const target of isHandedDown ? withDescendants(backend.catalog, table) : [table]) {
    backend.names.rights.require(target, "trigger");
  }
  backend.names.rights.require(routine, "execute");

  const repeated = firstRepeat(node.columns);
  if (repeated) throw new SqlError("42701", `column "${repeated}" specified more than once`);
  checkTraits(table, node);
  backend.transaction.lockTable(table, "share row exclusive");
  saveObject(backend, {
    ...placeOf(backend, table, node),
    ...node.traits,
    kind: "trigger",
    routine: routine.oid,
    enabled: true,
    columns: node.columns.map((column) => columnIndex(table, column)),
    when: storeWhen(backend, table, node),
  });
}
