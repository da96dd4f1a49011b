/**
 * Generated migrations record the guards that models have declared. Only such a guard is removed
 * when the models no longer have it; any other was written by hand.
 *
 * The records also show when one branch turns off a table's switch that another relies on. A
 * migration uses a switch if it declares it, or keeps it on while it adds or removes another guard
 * of the table. The migration that turns the switch off says how many uses it has seen.
 *
 * @module
 */
import { guardKey, guardsOf, readGuardKey } from "./_guards.ts";
import { areTwins } from "./_order.ts";
import { readTableChange } from "./_outside_tables.ts";
import { joinsIn, type RebasedStep, statementsOf, type StepConflict } from "./_step.ts";
import { FORCED, ROW_SECURITY } from "./declared_guards.ts";
import type { SchemaDescription } from "./schema_description.ts";
import { keyOf, lossesOf } from "./schema_diff.ts";

const DECLARES = "-- declares guard: ";
const NEEDS = "-- needs guard: ";
const RELEASES = "-- no longer declares guard: ";
/** The number of uses and the key follow. Without this line, the number is 1. */
const HAS_SEEN = "-- has seen uses of guard: ";

/** The keys of declared guards, each with the number of its uses so far. */
export type RecordedGuards = ReadonlyMap<string, number>;

type Tables = Readonly<Record<string, string>>;

const isSwitch = (key: string) => [ROW_SECURITY, FORCED].includes(readGuardKey(key)[1]);

function renameGuard(key: string, tables: Tables): string {
  const [relation, name] = readGuardKey(key);
  return Object.hasOwn(tables, relation) ? guardKey(tables[relation]!, name) : key;
}

/** The keys of some guards after their tables are renamed. */
export function renameGuards(keys: Iterable<string>, tables: Tables = {}): Set<string> {
  return new Set(Array.from(keys, (key) => renameGuard(key, tables)));
}

function withRenamedKeys<T>(byKey: ReadonlyMap<string, T>, tables: Tables): Map<string, T> {
  const moved = [...byKey].filter(([key]) => renameGuard(key, tables) !== key);
  const result = new Map(byKey);
  for (const [key] of moved) result.delete(key);
  // This replaces what is left of a dropped table that had the new name.
  for (const [key, value] of moved) result.set(renameGuard(key, tables), value);
  return result;
}

/** The rest of each line that begins with `mark`. */
function recordsIn(text: string, mark: string): string[] {
  if (!text.includes(mark)) return [];
  return text.split(/\r?\n/).filter((line) => line.startsWith(mark))
    .map((line) => line.slice(mark.length).trim());
}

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

function conflictOver(key: string, rival: string): StepConflict {
  const [relation, name] = readGuardKey(key);
  const reason = `one turns off the ${name} of ${relation}, which another branch relies on`;
  return { rival, reason, isMergeable: true };
}

/** What the records of the migrations so far say. */
class GuardHistory {
  /** For each declared guard, the last migration that declared it. */
  #declarers = new Map<string, string>();
  /** All that have ever used each guard. Their number is the same in any order of branches. */
  #users = new Map<string, string[]>();
  /** For each switch that is off, the migration that turned it off, until that is joined. */
  #releasers = new Map<string, string>();

  get recorded(): RecordedGuards {
    return new Map([...this.#declarers.keys()].map((key) => [key, this.#users.get(key)!.length]));
  }

  /** Reads the next migration, and returns its conflicts with earlier ones. */
  follow(name: string, text: string): StepConflict[] {
    this.#followRenames(text);
    this.#followJoins(text);

    const conflicts = keysIn(text, NEEDS).flatMap((key) => this.#need(name, key));
    for (const key of keysIn(text, DECLARES)) {
      this.#use(name, key);
      this.#declarers.set(key, name);
      this.#releasers.delete(key);
    }

    const counts = recordsIn(text, HAS_SEEN);
    for (const key of keysIn(text, RELEASES)) {
      const seen = parseInt(counts.find((count) => count.endsWith(key)) ?? "1");
      conflicts.push(...this.#release(name, key, seen));
    }
    return [...conflicts, ...this.#followDrops(text)];
  }

  #use(name: string, key: string): void {
    this.#users.set(key, [...this.#users.get(key) ?? [], name]);
  }

  #need(name: string, key: string): StepConflict[] {
    this.#use(name, key);
    const releaser = this.#releasers.get(key);
    return releaser === undefined ? [] : [conflictOver(key, releaser)];
  }

  #release(name: string, key: string, seen: number): StepConflict[] {
    const wasDeclared = this.#declarers.delete(key);
    if (!isSwitch(key)) return [];

    this.#releasers.set(key, name);
    const users = this.#users.get(key) ?? [];
    if (!wasDeclared || users.length <= seen) return [];
    return [conflictOver(key, users.findLast((user) => areTwins(name, user)) ?? users.at(-1)!)];
  }

  /** A generated migration releases the guards that it has seen on a table that it drops. */
  #followDrops(text: string): StepConflict[] {
    const losses = this.#declarers.size === 0 ? [] : lossesOf(text);
    if (losses.length === 0) return [];

    return [...this.#declarers].flatMap(([key, rival]) => {
      const [table] = readGuardKey(key);
      if (!losses.includes(`table ${table}`)) return [];

      this.#declarers.delete(key);
      const reason = `one drops the table ${table}, and the other guards it`;
      return { rival, reason, isMergeable: true };
    });
  }

  #followRenames(text: string): void {
    if (this.#users.size === 0 || !/\bRENAME\b/i.test(text)) return;

    for (const statement of statementsOf(text, "postgres")) {
      const change = readTableChange(statement);
      if (change?.newName === undefined) continue;
      const schema = change.schema === "public" ? undefined : change.schema;
      const [old, name] = [change.name, change.newName].map((name) => keyOf({ name, schema }));
      const tables = { [old!]: name! };
      this.#declarers = withRenamedKeys(this.#declarers, tables);
      this.#users = withRenamedKeys(this.#users, tables);
      this.#releasers = withRenamedKeys(this.#releasers, tables);
    }
  }

  /** A merge sets the switches as the models say, whichever branch a database got last. */
  #followJoins(text: string): void {
    const joined = this.#releasers.size === 0 ? [] : joinsIn([text]).flat();
    for (const [key, releaser] of this.#releasers) {
      if (joined.includes(releaser)) this.#releasers.delete(key);
    }
  }
}

/** The guards that migrations leave declared, with the names that their tables are about to get. */
export function recordedGuards(
  migrations: readonly { readonly name: string; readonly up: string }[],
  tables: Tables = {},
): RecordedGuards {
  const history = new GuardHistory();
  for (const { name, up } of migrations) history.follow(name, up);
  return withRenamedKeys(history.recorded, tables);
}

/** Adds to each step the conflicts that the records show. */
export function checkGuards(steps: readonly RebasedStep[]): RebasedStep[] {
  const history = new GuardHistory();
  return steps.map((step) => ({
    ...step,
    conflicts: [...step.conflicts, ...history.follow(step.name, step.text)],
  }));
}

/**
 * The statements that turn on the models' switches which one of the texts turns off. A merge needs
 * them even if the branches leave a switch on in the order of their names.
 */
export function restatedSwitches(texts: readonly string[], models: SchemaDescription): string[] {
  const released = texts.flatMap((text) => keysIn(text, RELEASES));
  return [...guardsOf(models)].filter(([key]) => isSwitch(key) && released.includes(key))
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
    .filter(([key, { policy }]) => !recorded.has(key) && (policy || !present.has(key)));
  const released = [...recorded].filter(([key]) => !wanted.has(key));
  const needed = new Set(
    [...declared, ...released].map(([key]) => guardKey(readGuardKey(key)[0], ROW_SECURITY)),
  );

  return [
    ...declared.map(([key]) => DECLARES + key),
    ...[...needed].filter((key) => recorded.has(key) && wanted.has(key)).map((key) => NEEDS + key),
    ...released.map(([key]) => RELEASES + key),
    ...released.filter(([key, uses]) => isSwitch(key) && uses > 1)
      .map(([key, uses]) => `${HAS_SEEN}${uses} ${key}`),
  ].map((line) => `${line}\n`).join("");
}
