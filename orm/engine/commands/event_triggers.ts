// Event triggers (PostgreSQL 15, chapter 40).
import { byName } from "../catalog/catalog.ts";
import { fires, type Routine } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { idOf } from "../executor/basis.ts";
import { compileRoutine } from "../executor/routines.ts";
import { EVENT_TRIGGER_VARIABLES } from "../executor/triggers.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition, Tagged } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findObject, newPlace, saveObject } from "./catalog_changes.ts";
import type { CommandContext, DefinitionEvent } from "./context.ts";
import { commandsOf, correctDrops, rewrittenTables, subjectOf } from "./event_reports.ts";

const EVENTS = ["ddl_command_start", "ddl_command_end", "sql_drop", "table_rewrite"];
const TAG =
  /^(?:(?:CREATE|ALTER|DROP) [A-Z ]+|COMMENT|GRANT|REVOKE|SELECT INTO|SECURITY LABEL|IMPORT FOREIGN SCHEMA|REFRESH MATERIALIZED VIEW)$/;
/** Shared objects and the triggers themselves have no events. */
const EXEMPT_TAG = / (?:ROLE|DATABASE|TABLESPACE|SYSTEM|EVENT TRIGGER)$/;

export function createEventTrigger(
  backend: CommandContext,
  node: Of<Definition, "createEventTrigger">,
): void {
  const { name, event } = node;
  if (!backend.names.rights.role.superuser) {
    throw insufficientPrivilege(`permission denied to create event trigger "${name}"`, {
      hint: "Event triggers are for superusers only.",
    });
  }
  if (event === "login" && backend.version >= 17) throw unsupported("an event trigger ON login");
  if (!EVENTS.includes(event)) throw syntaxError(`unrecognized event name "${event}"`);
  const tags = node.tags?.map((given) => {
    const tag = given.toUpperCase();
    if (tag === "REINDEX" && backend.version >= 17) {
      throw unsupported("an event trigger for REINDEX");
    }
    if (!TAG.test(tag)) {
      throw syntaxError(`filter value "${given}" not recognized for filter variable "tag"`);
    }
    if (EXEMPT_TAG.test(tag)) {
      throw new SqlError("0A000", `event triggers are not supported for ${given}`);
    }
    return tag;
  });
  const routine = findObject(backend, {
    kind: "function",
    name: node.routine,
    args: [],
  }) as Routine;
  if (routine.returns !== t.eventTrigger.oid) {
    throw new SqlError("42P17", `function ${routine.name} must return type event_trigger`);
  }
  saveObject(backend, {
    kind: "event trigger",
    ...newPlace(backend, name),
    event,
    tags,
    routine: routine.oid,
    enabled: true,
  });
}

export function hasEvents(backend: CommandContext, { tag, definition }: Tagged): boolean {
  if (backend.catalog.ofKind("event trigger").length === 0) return false;
  if (backend.version >= 17 && backend.setting("event_triggers") === "off") return false;

  const kind = "object" in definition
    ? definition.object.kind
    : "on" in definition && definition.on;
  return TAG.test(tag) && !EXEMPT_TAG.test(tag) &&
    kind !== "role" && kind !== "database" && kind !== "event trigger";
}

function* fire(backend: CommandContext, tag: string, event: DefinitionEvent): Task {
  const triggers = backend.catalog.ofKind("event trigger").filter((one) =>
    one.event === event.name && fires(one, backend.isReplica) && (one.tags?.includes(tag) ?? true)
  );
  const outer = backend.definitionEvent;
  backend.definitionEvent = event;
  try {
    for (const trigger of triggers.sort(byName)) {
      const routine = backend.catalog.find(trigger.routine) as Routine | undefined;
      if (routine) {
        const key = `event trigger ${idOf(routine)}`;
        yield* compileRoutine(backend, routine, EVENT_TRIGGER_VARIABLES, t.voidType, key)([
          event.name,
          tag,
        ]);
      }
    }
  } finally {
    backend.definitionEvent = outer;
  }
}

/**
 * Runs a definition between its events. Rewrites are found afterwards, which is the same to a trigger that
 * logs or refuses them.
 */
export function* withEvents<T>(backend: CommandContext, statement: Tagged, work: Task<T>): Task<T> {
  const { tag, definition } = statement;
  yield* fire(backend, tag, { name: "ddl_command_start" });

  const before = backend.catalog, subject = subjectOf(backend, definition);
  const outer = backend.definitionLog, log = backend.definitionLog = { dropped: [], nested: [] };
  let result;
  try {
    result = yield* work;
  } finally {
    backend.definitionLog = outer;
  }

  const commands = [...commandsOf(backend, statement, before, subject), ...log.nested];
  const dropped = correctDrops(backend, statement, before, subject, log.dropped);
  const rewrites = tag === "ALTER TABLE" && definition.kind === "alter" && subject
    ? rewrittenTables(backend, before, subject.oid, definition)
    : [];

  for (const rewrite of rewrites) yield* fire(backend, tag, { name: "table_rewrite", ...rewrite });
  if (dropped.length > 0) yield* fire(backend, tag, { name: "sql_drop", catalog: before, dropped });
  yield* fire(backend, tag, { name: "ddl_command_end", commands });
  return result;
}
