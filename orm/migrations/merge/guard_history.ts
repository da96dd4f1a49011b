/**
 * Follows the guards through a list of migrations, and finds where one branch turns off a table's
 * switch that another relies on.
 *
 * A migration uses a switch if it declares it, or keeps it on while it adds or removes another guard
 * of the table. The migration that turns the switch off records how many uses it has seen.
 *
 * @module
 */
import {
  isSwitch,
  readGuardRecords,
  type RecordedGuards,
  switchesSetBy,
  tableKey,
} from "../text/guard_records.ts";
import { guardKey, readGuardKey } from "../schema/guards.ts";
import { areTwins, cannotHaveSeen, hasDate } from "../_order.ts";
import { readTableChange } from "../trial/outside_tables.ts";
import { joinsIn, type RebasedStep, statementsOf, type StepConflict } from "../_step.ts";
import { lossesOf } from "../schema_diff.ts";

/** A migration that has turned a switch off. */
interface Releaser {
  readonly name: string;
  /** If so, only its number can tell what it has seen. */
  readonly isByHand: boolean;
}

type Tables = Readonly<Record<string, string>>;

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

/** One person may write two migrations on one day. */
const areApart = (name: string, other: string) => areTwins(name, other) && !hasDate(name);

function conflictOver(key: string, rival: string): StepConflict {
  const [relation, name] = readGuardKey(key);
  const reason = `one turns off the ${name} of ${relation}, which another branch relies on`;
  return { rival, reason, isMergeable: true };
}

/** The state of the guards, as the migrations so far have recorded it. */
class GuardHistory {
  /** For each declared guard, the last migration that declared it. */
  #declarers = new Map<string, string>();
  #users = new Map<string, string[]>();
  /** For each switch that is off, the migration that turned it off, until that is joined. */
  #releasers = new Map<string, Releaser>();

  get recorded(): RecordedGuards {
    return { declared: new Set(this.#declarers.keys()), users: this.#users };
  }

  /** Reads the next migration, and returns its conflicts with earlier ones. */
  follow(name: string, text: string): StepConflict[] {
    this.#followRenames(text);
    this.#followJoins(text);

    const { declared, needed, released } = readGuardRecords(text);
    const conflicts = needed.flatMap((key) => this.#need(name, key));
    for (const key of declared) {
      this.#use(name, key);
      this.#declarers.set(key, name);
      this.#releasers.delete(key);
    }

    for (const [key, seen] of released) conflicts.push(...this.#release(name, key, seen));
    return [...conflicts, ...this.#followStatements(name, text), ...this.#followDrops(text)];
  }

  #use(name: string, key: string): void {
    this.#users.set(key, [...this.#users.get(key) ?? [], name]);
  }

  #need(name: string, key: string): StepConflict[] {
    this.#use(name, key);
    const releaser = this.#releasers.get(key);
    if (releaser === undefined || (releaser.isByHand && !areApart(name, releaser.name))) return [];
    return [conflictOver(key, releaser.name)];
  }

  #release(name: string, key: string, seen: number): StepConflict[] {
    this.#declarers.delete(key);
    if (!isSwitch(key)) return [];

    const wasOff = this.#releasers.has(key);
    this.#releasers.set(key, { name, isByHand: false });
    const users = this.#users.get(key) ?? [];
    if (wasOff || users.length <= seen) return [];

    const rival = users.findLast((user) => cannotHaveSeen(name, user)) ?? users.at(-1)!;
    return [conflictOver(key, rival)];
  }

  /** Follows the switches that a migration sets without a record. */
  #followStatements(name: string, text: string): StepConflict[] {
    const conflicts: StepConflict[] = [];
    for (const [key, isOn] of switchesSetBy(text)) {
      if (isOn) this.#releasers.delete(key);
      if (isOn || this.#releasers.has(key)) continue;

      this.#releasers.set(key, { name, isByHand: true });
      const rival = this.#users.get(key)?.findLast((user) => areApart(name, user));
      if (rival !== undefined) conflicts.push(conflictOver(key, rival));
    }
    return conflicts;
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
    if (this.#users.size + this.#releasers.size === 0 || !/\bRENAME\b/i.test(text)) return;

    for (const statement of statementsOf(text, "postgres")) {
      const change = readTableChange(statement);
      if (change?.newName === undefined) continue;
      const { name, newName, schema } = change;
      const tables = { [tableKey(name, schema)]: tableKey(newName, schema) };
      this.#declarers = withRenamedKeys(this.#declarers, tables);
      this.#users = withRenamedKeys(this.#users, tables);
      this.#releasers = withRenamedKeys(this.#releasers, tables);
    }
  }

  /** A merge sets the switches as the models say, whichever branch a database got last. */
  #followJoins(text: string): void {
    const joined = this.#releasers.size === 0 ? [] : joinsIn([text]).flat();
    for (const [key, releaser] of this.#releasers) {
      if (joined.includes(releaser.name)) this.#releasers.delete(key);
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
  const { declared, users } = history.recorded;
  return { declared: renameGuards(declared, tables), users: withRenamedKeys(users, tables) };
}

/** Adds to each step the conflicts that the records show. */
export function checkGuards(steps: readonly RebasedStep[]): RebasedStep[] {
  const history = new GuardHistory();
  return steps.map((step) => ({
    ...step,
    conflicts: [...step.conflicts, ...history.follow(step.name, step.text)],
  }));
}
