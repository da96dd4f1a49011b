/**
 * Generated migrations record the guards that models have declared. Only such a guard is removed
 * when the models no longer have it; any other was written by hand.
 *
 * @module
 */
import { guardKey, guardsOf, readGuardKey } from "../schema/guards.ts";
import { readTableChange } from "../trial/outside_tables.ts";
import { statementsOf } from "../_step.ts";
import { FORCED, ROW_SECURITY } from "../../ddl/declared_guards.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import { keyOf, recordsIn } from "../schema_diff.ts";

const DECLARES = "-- declares guard: ";
const NEEDS = "-- needs guard: ";
const RELEASES = "-- no longer declares guard: ";
/** The number of uses and the key follow. Without this line, the number is 1. */
const HAS_SEEN = "-- has seen uses of guard: ";
const SETS_SWITCH = /\b(?<action>ENABLE|DISABLE)\s+ROW\s+LEVEL\s+SECURITY\b/i;

/** The records of the migrations so far, by the keys of guards. */
export interface RecordedGuards {
  readonly declared: ReadonlySet<string>;
  /** The migrations that have ever used each guard. Their number is the same in any order. */
  readonly users: ReadonlyMap<string, readonly string[]>;
}

/** Whether a guard is one of the two switches of a table. */
export const isSwitch = (key: string): boolean =>
  [ROW_SECURITY, FORCED].includes(readGuardKey(key)[1]);

function isKey(record: string): boolean {
  try {
    const [relation, name] = readGuardKey(record);
    return guardKey(relation, name) === record;
  } catch {
    return false;
  }
}

/** The keys that follow `mark`. A line that an edit has spoiled is only a comment. */
const keysIn = (text: string, mark: string) => recordsIn(text, mark).filter(isKey);

/** The keys that a migration's lines name. */
export interface GuardRecords {
  readonly declared: readonly string[];
  /** The switches that it relies on, and leaves as they are. */
  readonly needed: readonly string[];
  /** Each with the number of its uses that the migration has seen. */
  readonly released: ReadonlyMap<string, number>;
}

/** Reads the lines of {@linkcode guardRecords}. */
export function readGuardRecords(text: string): GuardRecords {
  const counts = recordsIn(text, HAS_SEEN);
  const seenOf = (key: string) => parseInt(counts.find((count) => count.endsWith(key)) ?? "1");
  return {
    declared: keysIn(text, DECLARES),
    needed: keysIn(text, NEEDS),
    released: new Map(keysIn(text, RELEASES).map((key) => [key, seenOf(key)])),
  };
}

/** The key of a table that a statement names. */
export const tableKey = (name: string, schema: string | undefined): string =>
  keyOf({ name, schema: schema === "public" ? undefined : schema });

/** Whether a text leaves row-level security on, for each switch that its statements set. */
export function switchesSetBy(text: string): Map<string, boolean> {
  const statements = SETS_SWITCH.test(text) ? statementsOf(text, "postgres") : [];
  return new Map(statements.flatMap((statement) => {
    const action = SETS_SWITCH.exec(statement)?.groups?.action;
    const change = readTableChange(statement);
    if (action === undefined || change === undefined) return [];

    const key = guardKey(tableKey(change.name, change.schema), ROW_SECURITY);
    return [[key, action.toUpperCase() === "ENABLE"] as const];
  }));
}

/** The keys of the switches that a migration turns off, whether it is generated or not. */
function switchesTurnedOff(text: string): string[] {
  const byStatement = [...switchesSetBy(text)].flatMap(([key, isOn]) => isOn ? [] : [key]);
  return [...new Set([...keysIn(text, RELEASES).filter(isSwitch), ...byStatement])];
}

/** Whether a text turns on row-level security that a generated one has turned off. */
export function restoresSwitch(text: string, earlier: string): boolean {
  const switches = switchesSetBy(text);
  return keysIn(earlier, RELEASES).some((key) => switches.get(key));
}

/**
 * The statements that turn on the models' switches which one of the texts turns off. A merge needs
 * them even if the branches leave a switch on in the order of their names.
 */
export function restatedSwitches(texts: readonly string[], models: SchemaDescription): string[] {
  const released = texts.flatMap(switchesTurnedOff);
  return [...guardsOf(models)].filter(([key]) => released.includes(key))
    .map(([, { create }]) => create);
}

/**
 * The lines with which a migration records the models' guards. A policy becomes the models' own by
 * its name. A switch that was on already stays that of whoever turned it on.
 */
export function guardRecords(
  recorded: RecordedGuards,
  present: ReadonlySet<string>,
  models: SchemaDescription,
): string {
  const wanted = guardsOf(models);
  const declared = [...wanted]
    .filter(([key, { policy }]) => !recorded.declared.has(key) && (policy || !present.has(key)))
    .map(([key]) => key);

  // A model can also turn off a switch that was turned on by hand.
  const overruled = [...models.guards ?? []].filter((key) => isSwitch(key) && present.has(key));
  const released = [...new Set([...recorded.declared, ...overruled])]
    .filter((key) => !wanted.has(key));

  const switches = [...declared, ...released]
    .map((key) => guardKey(readGuardKey(key)[0], ROW_SECURITY));
  const needed = [...new Set(switches)].filter((key) => present.has(key) && wanted.has(key));
  const usesOf = (key: string) => recorded.users.get(key)?.length ?? 0;

  return [
    ...declared.map((key) => DECLARES + key),
    ...needed.map((key) => NEEDS + key),
    ...released.map((key) => RELEASES + key),
    ...released.filter((key) => isSwitch(key) && usesOf(key) !== 1)
      .map((key) => `${HAS_SEEN}${usesOf(key)} ${key}`),
  ].map((line) => `${line}\n`).join("");
}
