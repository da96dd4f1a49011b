/**
 * SQLite accepts a view or a foreign key whose target does not exist. This finds the ones that one
 * branch adds while another drops or renames the target.
 *
 * @module
 */
import { readDefinition, readDrop, readRename } from "../text/definitions.ts";
import { QUOTED } from "../text/postgres_names.ts";
import { type RebasedStep, statementsOf, type StepConflict } from "../_step.ts";
import { lossesOf } from "../schema_diff.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import { declaredIn } from "../schema/views.ts";

const DEFINES_TABLE = new RegExp(`^(?:CREATE|ALTER) TABLE (?<table>${QUOTED}) (?:\\(|ADD COLUMN )`);

/** A view or a table, and the statement that last defined it. */
interface User {
  readonly author: string;
  readonly statement: string;
}

/** Follows generated steps, and reports the uses of tables and columns that are gone. */
class Targets {
  /** The migration that removed each `"table"` and `"table"."column"`. */
  readonly #removed = new Map<string, string>();
  readonly #users = new Map<string, User[]>();
  /** The table whose replacement was created last. */
  #rebuilt: string | undefined;

  conflictsOf(step: RebasedStep): StepConflict[] {
    const [losses, views] = [lossesOf(step.text), declaredIn([step.text])];
    for (const statement of statementsOf(step.text, "sqlite")) {
      this.#follow(step.name, statement, losses, views);
    }

    for (const loss of losses.filter((loss) => loss.startsWith("column "))) {
      const at = loss.lastIndexOf(".");
      const column = `${quote(loss.slice("column ".length, at))}.${quote(loss.slice(at + 1))}`;
      // A column that becomes generated loses its values, but stays.
      const isBuilt = step.text.includes(`\n  ${quote(loss.slice(at + 1))} `);
      if (!isBuilt) this.#removed.set(column, step.name);
    }

    const conflicts: StepConflict[] = [];
    for (const [target, remover] of this.#removed) {
      for (const { author, statement } of [...this.#users.values()].flat()) {
        const isUsed = ["REFERENCES", "FROM", "JOIN"].some((word) =>
          statement.includes(`${word} ${target}`)
        ) || (target.includes('"."') && statement.includes(target));
        if (!isUsed || (remover === step.name) === (author === step.name)) continue;
        conflicts.push({
          rival: remover === step.name ? author : remover,
          reason: `one drops or renames ${target}, and the other uses it`,
          isMergeable: false,
        });
      }
    }
    return conflicts;
  }

  #follow(author: string, statement: string, losses: string[], views: string[]): void {
    const [drop, rename] = [readDrop(statement), readRename(statement)];
    const view = readDefinition(statement);
    const table = DEFINES_TABLE.exec(statement)?.groups?.table?.replace(/^"_new_/, '"');

    if (view?.type === "view") {
      this.#restore(quote(view.table));
      if (views.includes(view.table)) this.#users.set(quote(view.table), [{ author, statement }]);
    } else if (table !== undefined) {
      this.#rebuilt = statement.startsWith('CREATE TABLE "_new_') ? table : undefined;
      const earlier = statement.startsWith("ALTER") ? this.#users.get(table) ?? [] : [];
      this.#users.set(table, [...earlier, { author, statement }]);
      this.#restore(table, statement);
    } else if (drop?.type === "view" || (drop && losses.includes(`table ${drop.name}`))) {
      this.#users.delete(quote(drop.name));
      if (drop.type === "table") this.#removed.set(quote(drop.name), author);
    } else if (rename !== undefined && !rename.table.startsWith("_new_")) {
      const owner = rename.column === undefined ? "" : `${quote(rename.table)}.`;
      this.#removed.set(owner + quote(rename.column ?? rename.table), author);
      this.#restore(owner + quote(rename.name));
      // SQLite itself rewrites the existing uses.
      this.#forgetUsersOf(quote(rename.table));
    } else if (/^(?:CREATE\s+(?!UNIQUE|INDEX|TRIGGER)|ALTER|DROP\s+(?!INDEX))/i.test(statement)) {
      // The statements of a rebuild are generated; anything else may have changed everything.
      if (rename !== undefined || (drop && quote(drop.name) === this.#rebuilt)) return;
      this.#removed.clear();
      this.#users.clear();
    }
  }

  /** Notes that a table exists, with those of its removed columns that a statement names. */
  #restore(name: string, statement?: string): void {
    for (const target of this.#removed.keys()) {
      const isColumn = target.startsWith(`${name}.`) &&
        (statement?.includes(target.slice(name.length + 1)) ?? true);
      if (target === name || isColumn) this.#removed.delete(target);
    }
  }

  #forgetUsersOf(table: string): void {
    for (const [name, users] of this.#users) {
      if (name === table || users.some(({ statement }) => statement.includes(table))) {
        this.#users.delete(name);
      }
    }
  }
}

/** Adds the conflicts over missing targets to the steps. */
export function checkTargets(steps: readonly RebasedStep[]): RebasedStep[] {
  const targets = new Targets();
  return steps.map((step) => ({
    ...step,
    conflicts: [...step.conflicts, ...targets.conflictsOf(step)],
  }));
}
