/** What a deletion does to other rows, found by following foreign keys. It runs no trigger. */
import type { DatabaseObject, DatabaseView, Referrer } from "./database_view.ts";
import { formatNumber } from "./format.ts";
import { quoteName } from "./_quote_name.ts";

/** The longest chain of foreign keys that is followed, and the most steps along all chains. */
const MAX_DEPTH = 8;
const MAX_STEPS = 50;

const EFFECTS: Readonly<Record<Referrer["onDelete"], (rows: string) => string>> = {
  "cascade": (rows) => `This also deletes ${rows}.`,
  "set null": (rows) => `This sets the reference to NULL in ${rows}.`,
  "set default": (rows) => `This sets the reference to its default in ${rows}.`,
  "refuse": (rows) => `This will fail because of references in ${rows}.`,
};

/** The rows of a table that meet any of some conditions, so that none is counted twice. */
interface RowSet {
  readonly table: DatabaseObject;
  readonly effect: Referrer["onDelete"];
  readonly conditions: string[];
  count: number;
}

function anyOf(conditions: readonly string[]): string {
  return `(${conditions.map((condition) => `(${condition})`).join(" OR ")})`;
}

async function countRows(
  view: DatabaseView,
  table: DatabaseObject,
  where: string,
): Promise<number> {
  const { rows } = await view.read(table, `SELECT count(*) FROM ${table.sql} WHERE ${where}`);
  return Number(rows[0]![0]);
}

/** Returns the rows that a deletion reaches. The first set begins with the chosen rows. */
async function follow(view: DatabaseView, first: RowSet) {
  const sets = [first];
  const steps = [{ parent: first.table, where: anyOf(first.conditions), depth: 1 }];
  let isComplete = true;

  for (const { parent, where, depth } of steps) {
    for (const { table, columns, targets, onDelete: effect } of await view.referrers(parent)) {
      let set = sets.find((other) => other.table.name === table.name && other.effect === effect);
      if (set === undefined) sets.push(set = { table, effect, conditions: [], count: 0 });

      const keys = `SELECT ${targets.map(quoteName)} FROM ${parent.sql} WHERE ${where}`;
      const condition = `(${columns.map(quoteName)}) IN (${keys})`;
      const count = await countRows(view, table, anyOf([...set.conditions, condition]));
      // A circle of keys ends when it finds no further row.
      if (count === set.count) continue;
      set.conditions.push(condition);
      set.count = count;

      if (effect !== "cascade") continue;
      if (depth === MAX_DEPTH || steps.length === MAX_STEPS) isComplete = false;
      else steps.push({ parent: table, where: condition, depth: depth + 1 });
    }
  }
  return { sets, isComplete };
}

/** Says in sentences what deleting the rows that meet a condition would do to other rows. */
export async function describeCascade(
  view: DatabaseView,
  table: DatabaseObject,
  condition: string,
): Promise<string[]> {
  const chosenCount = await countRows(view, table, condition);
  const first: RowSet = { table, effect: "cascade", conditions: [condition], count: chosenCount };
  const { sets, isComplete } = await follow(view, first);

  const sentences: string[] = [];
  for (const set of sets.filter(({ count }) => count > 0)) {
    let count = set === first ? set.count - chosenCount : set.count;
    // A row that is deleted anyway neither changes nor stands in the way.
    const deleted = sets.find((other) =>
      other.table.name === set.table.name && other.effect === "cascade"
    );
    if (deleted !== undefined && deleted !== set && deleted.count > 0) {
      const where = `${anyOf(set.conditions)} AND ${anyOf(deleted.conditions)} IS NOT TRUE`;
      count = await countRows(view, set.table, where);
    }

    const rows = `${formatNumber(count)} ${count === 1 ? "row" : "rows"} of ${set.table.name}`;
    if (count > 0) sentences.push(EFFECTS[set.effect](rows));
  }
  return isComplete ? sentences : [...sentences, "The cascade may go further than was counted."];
}
