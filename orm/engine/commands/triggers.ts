// CREATE TRIGGER.
import { findTable } from "../catalog/find_table.ts";
import { columnIndex } from "../catalog/names.ts";
import type { Routine, StoredSql, Table } from "../catalog/objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findObject, newPlace, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { storeRowCondition } from "./rules.ts";

type Node = Of<Definition, "createTrigger">;

function checkTiming(
  { kind, name }: Table,
  { traits: { timing, forEachRow, events }, when, columns }: Node,
): void {
  const isInstead = timing === "instead of";
  const misfit = kind === "table"
    ? isInstead && "INSTEAD OF"
    : events.includes("truncate")
    ? "TRUNCATE"
    : !isInstead && forEachRow && "row-level BEFORE or AFTER";
  if (misfit) {
    throw new SqlError("42809", `"${name}" is a ${kind}`, {
      detail: `${kind === "table" ? "Tables" : "Views"} take no ${misfit} trigger.`,
    });
  }
  if (forEachRow && events.includes("truncate")) throw unsupported("TRUNCATE FOR EACH ROW");
  const problem = !forEachRow
    ? "must be FOR EACH ROW"
    : when
    ? "cannot have WHEN conditions"
    : columns[0] && "cannot have column lists";
  if (isInstead && problem) throw new SqlError("0A000", `INSTEAD OF triggers ${problem}`);
}

function checkTransitions(
  table: Table,
  { traits: { transitions, timing, events, forEachRow }, columns }: Node,
): void {
  if (!transitions) return;
  if (
    table.kind === "view" || ((table.partitionKey || table.inherits?.length) && forEachRow) ||
    events.includes("truncate")
  ) {
    throw unsupported(
      "a transition table of a view, of TRUNCATE or of a row trigger in a hierarchy",
    );
  }
  if (timing !== "after") {
    throw new SqlError("42P17", "transition table name can only be specified for an AFTER trigger");
  }
  if (events[1] || columns[0]) {
    throw new SqlError(
      "0A000",
      `transition tables cannot be specified for triggers with ${
        events[1] ? "more than one event" : "column lists"
      }`,
    );
  }
  if (transitions.new && events[0] === "delete") {
    throw new SqlError("42P17", "NEW TABLE can only be specified for an INSERT or UPDATE trigger");
  }
  if (transitions.old && events[0] === "insert") {
    throw new SqlError("42P17", "OLD TABLE can only be specified for a DELETE or UPDATE trigger");
  }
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
  return storeRowCondition(backend, table, rows, when, timing);
}

export function createTrigger(backend: CommandContext, node: Node): void {
  const { name, traits } = node;
  const table = findTable(backend, node.table, "table", "view");
  checkTiming(table, node);
  checkTransitions(table, node);
  backend.names.rights.require(table, "trigger");
  backend.transaction.lockTable(table, "share row exclusive");

  const routine = findObject(backend, {
    kind: "function",
    name: node.routine,
    args: [],
  }) as Routine;
  backend.names.rights.require(routine, "execute");
  if (routine.returns !== t.trigger.oid) {
    throw new SqlError("42P17", `function ${routine.name} must return type trigger`);
  }
  const old = node.replace &&
    backend.catalog.children(table.oid, "trigger").find((other) => other.name === name);
  if (old && old.copyOf) {
    throw new SqlError(
      "42710",
      `trigger "${name}" for relation "${table.name}" is an internal or a child trigger`,
    );
  }
  saveObject(backend, {
    ...old || newPlace(backend, name, 0, table.oid),
    kind: "trigger",
    ...traits,
    routine: routine.oid,
    enabled: true,
    columns: node.columns.map((column) => columnIndex(table, column)),
    when: storeWhen(backend, table, node),
  });
}
