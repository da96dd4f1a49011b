/**
 * Finds where one branch guards a table, while another opens a way around that guard: it puts another
 * table under the name, turns a switch off, or adds a view with its owner's rights.
 *
 * Events are kept by the table's name and do not follow renames, so their number is the same in any
 * order. A generated migration records how many of the opposite kind it has seen. For other files,
 * the numbers in their names tell whether they may be on different branches.
 *
 * @module
 */
import { readGuardRecords, tableKey } from "../text/guard_records.ts";
import { guardsOf, readGuardKey } from "../schema/guards.ts";
import { areTwins, cannotHaveSeen, compareNames, hasDate } from "../_order.ts";
import { readTableChange } from "../trial/outside_tables.ts";
import { FULL_NAME, IF, masked, NAME, objectNameOf } from "../text/postgres_names.ts";
import { listsIn } from "../text/rule_records.ts";
import { type RebasedStep, statementsOf, type StepConflict } from "../_step.ts";
import type { Migration } from "../migration.ts";
import { DECLARES, viewKeys } from "../schema/views.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import { relationsIn } from "../../ddl/relations_in.ts";

/** A table's key, and the number of migrations that have guarded it, replaced it, and so on, follow. */
const HAS_SEEN = "-- has seen events v1: ";
const KINDS = ["guards", "replaces", "turns off", "exposes"] as const;
type Kind = typeof KINDS[number];

const REASONS: Readonly<Record<Exclude<Kind, "guards">, (table: string) => string>> = {
  "replaces": (table) => `one replaces the table ${table}, and the other guards it`,
  "turns off": (table) =>
    `one turns off the row-level security of ${table}, which another branch relies on`,
  "exposes": (table) => `one adds a view that bypasses the guards which the other gives ${table}`,
};

const MAY_GUARD = /\b(?:POLICY|SECURITY)\b|security_invoker/i;
const SETS_SWITCH = /\b(?:(?<off>DISABLE|NO\s+FORCE)|ENABLE|FORCE)\s+ROW\s+LEVEL\s+SECURITY\b/gi;
const CREATES_TABLE = new RegExp(
  String.raw`^CREATE\s+(?:\w+\s+)?TABLE\s+${IF}(${FULL_NAME})`,
  "iu",
);
const CREATES_POLICY = new RegExp(
  String.raw`^CREATE\s+POLICY\s+${NAME}\s+ON\s+(${FULL_NAME})`,
  "iu",
);

const SETS_INVOKER = new RegExp(
  String.raw`^ALTER VIEW (${FULL_NAME}) SET \(security_invoker=true\)`,
  "u",
);

/** What one migration does to the table or view of some name. */
interface TableEvent {
  readonly kind: Kind;
  readonly table: string;
  /** The name under which a replaced table lives on. */
  readonly heir?: string | undefined;
}

/** The events of a migration, and what it leaves behind. */
interface Reading {
  readonly events: readonly TableEvent[];
  /** The names that it gives to a table, and has not taken away again. */
  readonly filled: ReadonlySet<string>;
  /** The tables for which it turns a switch on. */
  readonly switchedOn: ReadonlySet<string>;
}

function keyIn(written: string | undefined): string | undefined {
  if (written === undefined) return undefined;
  const { name, schema } = objectNameOf(written);
  return tableKey(name, schema);
}

function readEvents(text: string): Reading {
  const events: TableEvent[] = [];
  const filled = new Set<string>();
  /** Whether each switch that it sets is left on, by table. */
  const switches = new Map<string, Map<boolean, boolean>>();
  for (const statement of statementsOf(text, "postgres")) {
    const code = masked(statement);
    const created = keyIn(CREATES_TABLE.exec(code)?.[1]);
    const guarded = keyIn((CREATES_POLICY.exec(code) ?? SETS_INVOKER.exec(code))?.[1]);
    if (created !== undefined) filled.add(created);
    if (guarded !== undefined) events.push({ kind: "guards", table: guarded });
    if (text.includes(DECLARES) && /^CREATE VIEW (?!.*security_invoker=true)/.test(statement)) {
      events.push(...relationsIn(statement).map((table) => ({ kind: "exposes" as const, table })));
    }

    const change = readTableChange(code);
    if (change === undefined) continue;
    const table = tableKey(change.name, change.schema);
    const heir = change.newName && tableKey(change.newName, change.schema);
    if (change.isDrop || change.isMove) {
      if (!filled.delete(table)) events.push({ kind: "replaces", table, heir });
      if (heir !== undefined) filled.add(heir);
    }
    for (const { 0: action, groups } of code.matchAll(SETS_SWITCH)) {
      const state = switches.get(table) ?? new Map();
      switches.set(table, state.set(/FORCE/i.test(action), groups!.off === undefined));
    }
  }

  const switchedOn = new Set<string>();
  for (const [table, state] of switches) {
    const isOn = [...state.values()].every(Boolean);
    if (isOn) switchedOn.add(table);
    // A migration that turns a switch off and on again changes nothing.
    const isPaused = isOn && /\b(?:DISABLE|NO\s+FORCE)\s+ROW\b/i.test(text);
    if (!isPaused) events.push({ kind: isOn ? "guards" : "turns off", table });
  }
  for (const key of readGuardRecords(text).declared) {
    events.push({ kind: "guards", table: readGuardKey(key)[0] });
  }
  const distinct = new Map(events.map((event) => [`${event.kind} ${event.table}`, event]));
  return { events: [...distinct.values()], filled, switchedOn };
}

/** The events of the migrations so far. */
class EventLog {
  readonly #authors = new Map<string, string[]>();

  authorsOf(kind: Kind, table: string): readonly string[] {
    return this.#authors.get(`${kind} ${table}`) ?? [];
  }

  add(name: string, events: readonly TableEvent[]): void {
    for (const { kind, table } of events) {
      this.#authors.set(`${kind} ${table}`, [...this.authorsOf(kind, table), name]);
    }
  }
}

/** The lines with which a new migration records the events that it has seen on the tables it touches. */
export function seenRecords(
  migrations: readonly Migration[],
  text: string,
  history: SchemaDescription,
): string {
  if (history.types === undefined) return "";

  const known = [...history.tables.keys(), ...viewKeys(history)];
  const tables = new Set(readEvents(text).events.map(({ table }) => table));
  const touched = known.filter((key) => tables.has(key));
  const log = new EventLog();
  for (const { name, up } of touched.length > 0 ? migrations : []) {
    log.add(name, readEvents(up).events);
  }
  return touched.map((table) => {
    const counts = KINDS.map((kind) => String(log.authorsOf(kind, table).length));
    return `${HAS_SEEN}${JSON.stringify([table, ...counts])}\n`;
  }).join("");
}

/** Two migrations that may not know of each other. */
interface Suspicion {
  readonly step: RebasedStep;
  readonly rival: string;
  readonly table: string;
  readonly kind: Exclude<Kind, "guards">;
  readonly isCertain: boolean;
}

/** Finds the earlier migrations with the opposite event that a step may not have seen. */
function suspicionsOf(
  step: RebasedStep,
  { kind: own, table }: TableEvent,
  log: EventLog,
  names: readonly string[],
): Suspicion[] {
  const { name, text } = step;
  const seen = listsIn(text, HAS_SEEN).find(([key]) => key === table)?.slice(1).map(Number);
  // Of two migrations on different branches, the one with the lower number has a twin.
  const mayBeApart = (other: string) => {
    const lower = compareNames(name, other) < 0 ? name : other;
    return !hasDate(lower) && names.some((twin) => areTwins(lower, twin));
  };

  return KINDS.filter((kind) => (kind === "guards") !== (own === "guards")).flatMap((opposite) => {
    const kind = (own === "guards" ? opposite : own) as Suspicion["kind"];
    const authors = log.authorsOf(opposite, table);
    const unseen = authors.findLast((other) => cannotHaveSeen(name, other));
    if (seen !== undefined) {
      if (authors.length <= seen[KINDS.indexOf(opposite)]!) return [];
      return { step, rival: unseen ?? authors.at(-1)!, table, kind, isCertain: true };
    }
    return authors.filter((other) => kind !== "exposes" && mayBeApart(other))
      .map((rival) => ({ step, rival, table, kind, isCertain: areTwins(name, rival) }));
  });
}

/** Adds these conflicts to the steps that have them. */
export function checkTableEvents(steps: readonly RebasedStep[]): RebasedStep[] {
  if (!steps.some(({ text }) => MAY_GUARD.test(text))) return [...steps];

  const names = steps.map(({ name }) => name);
  const log = new EventLog();
  const suspicions: Suspicion[] = [];
  const vacant = new Set<string>();
  const open = new Set<string>();
  for (const step of steps.filter(({ isUp }) => isUp)) {
    const { events, filled, switchedOn } = readEvents(step.text);
    suspicions.push(...events.flatMap((event) => suspicionsOf(step, event, log, names)));
    log.add(step.name, events);

    for (const { kind, table } of events) {
      if (kind === "replaces") vacant.add(table);
      if (kind === "replaces" || kind === "turns off") open.add(table);
      // A generated migration that turns a switch off has the models' word for it.
      if (kind === "turns off" && readGuardRecords(step.text).released.size > 0) open.delete(table);
    }
    for (const table of filled) vacant.delete(table);
    for (const table of switchedOn) open.delete(table);
  }

  // A guard follows a plain rename, and a statement on a missing table fails by itself.
  const real = suspicions.filter(({ table, isCertain }) =>
    !vacant.has(table) && (isCertain || open.has(table))
  );
  return steps.map((step) => {
    const conflicts: StepConflict[] = [...step.conflicts];
    for (const { rival, table, kind } of real.filter((suspicion) => suspicion.step === step)) {
      if (conflicts.some((conflict) => conflict.rival === rival)) continue;
      conflicts.push({ rival, reason: REASONS[kind](table), isMergeable: true });
    }
    return { ...step, conflicts };
  });
}

/**
 * Makes a merge right in whichever order a database got the branches. If one replaces a table that
 * another guards, the order decides which of the two tables has the guard.
 *
 * @returns The merge's text, and the statements that must follow it.
 */
export function inAnyOrder(
  text: string,
  joined: readonly string[],
  models: SchemaDescription,
): { text: string; restated: string[] } {
  const events = models.types === undefined ? [] : joined.flatMap((up) => readEvents(up).events);
  const guarded = events.filter(({ kind }) => kind === "guards").map(({ table }) => table);
  const tables = events.filter(({ kind, table }) => kind === "replaces" && guarded.includes(table))
    .flatMap(({ table, heir }) => [table, heir]);
  const guards = [...guardsOf(models).values()].filter(({ relation }) => tables.includes(relation));
  if (tables.length === 0) return { text, restated: [] };

  const ifExists = (drops: string) => drops.replaceAll(/^DROP POLICY /gm, "$&IF EXISTS ");
  const restated = guards.flatMap(({ policy, drop, create }) =>
    policy ? [ifExists(drop), create] : [create]
  );
  const rest = guards.reduce((rest, { create }) => rest.replace(`${create};\n`, ""), text);
  return { text: ifExists(rest), restated };
}
