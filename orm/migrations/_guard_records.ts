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

/** The keys of declared guards, each with the names of the migrations that use it. */
export type RecordedGuards = ReadonlyMap<string, readonly string[]>;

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
  return new Map(Array.from(byKey, ([key, value]) => [renameGuard(key, tables), value]));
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
  #users = new Map<string, string[]>();
  /** The migrations that have turned switches off. */
  #releasers = new Map<string, string>();

  get recorded(): RecordedGuards {
    return this.#users;
  }

  /** Reads the next migration, and returns its conflicts with earlier ones. */
  follow(name: string, text: string): StepConflict[] {
    this.#followRenames(text);
    this.#forgetJoined(joinsIn([text]).flat());

    const conflicts: StepConflict[] = [];
    for (const key of keysIn(text, NEEDS)) {
      const releaser = this.#releasers.get(key);
      if (releaser !== undefined) conflicts.push(conflictOver(key, releaser));
      this.#users.get(key)?.push(name);
    }

    for (const key of keysIn(text, DECLARES)) {
      this.#users.set(key, [...this.#users.get(key) ?? [], name]);
      this.#releasers.delete(key);
    }

    const counts = recordsIn(text, HAS_SEEN);
    for (const key of keysIn(text, RELEASES)) {
      const users = this.#users.get(key) ?? [];
      this.#users.delete(key);
      if (!isSwitch(key)) continue;

      this.#releasers.set(key, name);
      const seen = parseInt(counts.find((count) => count.endsWith(key)) ?? "1");
      if (users.length <= seen) continue;
      const rival = users.findLast((user) => areTwins(name, user)) ?? users.at(-1)!;
      conflicts.push(conflictOver(key, rival));
    }
    return [...conflicts, ...this.#followDrops(text)];
  }

  /** A generated migration releases the guards that it has seen on a table that it drops. */
  #followDrops(text: string): StepConflict[] {
    const losses = this.#users.size === 0 ? [] : lossesOf(text);
    if (losses.length === 0) return [];

    return [...this.#users].flatMap(([key, users]) => {
      const [table] = readGuardKey(key);
      if (!losses.includes(`table ${table}`)) return [];

      this.#users.delete(key);
      const reason = `one drops the table ${table}, and the other guards it`;
      return users.map((rival) => ({ rival, reason, isMergeable: true }));
    });
  }

  #followRenames(text: string): void {
    if (this.#users.size + this.#releasers.size === 0 || !/\bRENAME\b/i.test(text)) return;

    for (const statement of statementsOf(text, "postgres")) {
      const change = readTableChange(statement);
      if (change?.newName === undefined) continue;
      const schema = change.schema === "public" ? undefined : change.schema;
      const [old, name] = [change.name, change.newName].map((name) => keyOf({ name, schema }));
      this.#users = withRenamedKeys(this.#users, { [old!]: name! });
      this.#releasers = withRenamedKeys(this.#releasers, { [old!]: name! });
    }
  }

  /** Databases get the branches in different orders, which must not count once they are joined. */
  #forgetJoined(names: readonly string[]): void {
    if (names.length === 0) return;

    for (const [key, users] of this.#users) {
      this.#users.set(key, users.filter((user) => !names.includes(user)));
    }
    for (const [key, releaser] of this.#releasers) {
      if (names.includes(releaser)) this.#releasers.delete(key);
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
    ...released.filter(([key, users]) => isSwitch(key) && users.length !== 1)
      .map(([key, users]) => `${HAS_SEEN}${users.length} ${key}`),
  ].map((line) => `${line}\n`).join("");
}
