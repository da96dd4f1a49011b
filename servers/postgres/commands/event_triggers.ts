// Event triggers (PostgreSQL 15, chapter 40).
import { byName } from "../catalog/catalog.ts";
import { fires, type Routine } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { idOf } from "../executor/basis.ts";
import { compileRoutine } from "../executor/routines.ts";
import { EVENT_TRIGGER_VARIABLES } from "../executor/triggers.ts";
import { enforce, type Refusal } from "../refusals.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, Tagged } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { newPlace, saveObject } from "./catalog_changes.ts";
import type { CommandContext, DefinitionEvent } from "./context.ts";
import { commandsOf, correctDrops, rewrittenTables, subjectOf } from "./event_reports.ts";
import { triggerFunction } from "./triggers.ts";

const EVENTS = ["ddl_command_start", "ddl_command_end", "sql_drop", "table_rewrite"];
// deno-fmt-ignore
const NOUNS = [
  "ACCESS METHOD", "AGGREGATE", "CAST", "COLLATION", "CONSTRAINT", "CONVERSION", "DATABASE", "DOMAIN",
  "EVENT TRIGGER", "EXTENSION", "FOREIGN DATA WRAPPER", "FOREIGN TABLE", "FUNCTION", "INDEX", "LANGUAGE",
  "MATERIALIZED VIEW", "OPERATOR", "OPERATOR CLASS", "OPERATOR FAMILY", "POLICY", "PROCEDURE",
  "PUBLICATION", "ROLE", "ROUTINE", "RULE", "SCHEMA", "SEQUENCE", "SERVER", "STATISTICS", "SUBSCRIPTION",
  "TABLE", "TABLESPACE", "TEXT SEARCH CONFIGURATION", "TEXT SEARCH DICTIONARY", "TEXT SEARCH PARSER",
  "TEXT SEARCH TEMPLATE", "TRANSFORM", "TRIGGER", "TYPE", "USER MAPPING", "VIEW",
];
const TAGS = new Set([
  ...NOUNS.flatMap((noun) => [`ALTER ${noun}`, `CREATE ${noun}`, `DROP ${noun}`]),
  "ALTER DEFAULT PRIVILEGES",
  "ALTER LARGE OBJECT",
  "ALTER SYSTEM",
  "COMMENT",
  "CREATE TABLE AS",
  "DROP OWNED",
  "GRANT",
  "IMPORT FOREIGN SCHEMA",
  "REFRESH MATERIALIZED VIEW",
  "REVOKE",
  "SECURITY LABEL",
  "SELECT INTO",
]);
/** Shared objects and the triggers themselves have no events. */
const EXEMPT_TAG = / (?:ROLE|DATABASE|TABLESPACE|SYSTEM|EVENT TRIGGER)$/;

/** An event with one of the tags that a trigger asks for, if it asks for any. */
interface Subscription {
  event: string;
  tag: string | undefined;
  written: string | undefined;
  version: number;
}

/** The subscriptions that never fire: those that are understood, and then those that are not. */
const NEVER_FIRING: Refusal<Subscription>[] = [
  {
    code: "0A000",
    when: ({ tag, version }) => tag === "REINDEX" && version >= 17,
    message: "an event trigger for REINDEX is not supported",
  },
  {
    code: "0A000",
    when: ({ event, version }) => event === "login" && version >= 17,
    message: "an event trigger ON login is not supported",
  },
  {
    code: "0A000",
    when: ({ tag = "" }) => TAGS.has(tag) && EXEMPT_TAG.test(tag),
    message: ({ written }) => `event triggers are not supported for ${written}`,
  },
  {
    code: "42601",
    when: ({ tag }) => tag !== undefined && !TAGS.has(tag),
    message: ({ written }) => `filter value "${written}" not recognized for filter variable "tag"`,
  },
  {
    code: "42601",
    when: ({ event }) => !EVENTS.includes(event),
    message: ({ event }) => `unrecognized event name "${event}"`,
  },
];

export function createEventTrigger(
  backend: CommandContext,
  node: Of<Definition, "createEventTrigger">,
): void {
  const { name, event } = node;
  const tags = node.tags?.map((tag) => tag.toUpperCase());
  for (const written of node.tags ?? [undefined]) {
    enforce(NEVER_FIRING, {
      event,
      written,
      tag: written?.toUpperCase(),
      version: backend.version,
    });
  }

  const routine = triggerFunction(backend, node.routine, t.eventTrigger).oid;
  if (!backend.names.rights.role.superuser) {
    throw insufficientPrivilege(`permission denied to create event trigger "${name}"`, {
      hint: "Event triggers are for superusers only.",
    });
  }
  saveObject(backend, {
    kind: "event trigger",
    ...newPlace(backend, name),
    event,
    tags,
    routine,
    enabled: true,
  });
}

export function hasEvents(backend: CommandContext, { tag, definition }: Tagged): boolean {
  if (backend.catalog.ofKind("event trigger").length === 0) return false;
  if (backend.version >= 17 && backend.setting("event_triggers") === "off") return false;

  const kind = "object" in definition
    ? definition.object.kind
    : "on" in definition && definition.on;
  return TAGS.has(tag) && !EXEMPT_TAG.test(tag) &&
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
