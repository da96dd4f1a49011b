/** Random changes of the model check. Each applies itself to the model and returns the statement. */
import { add, and, eq, excluded, type Session } from "../mod.ts";
import {
  clock,
  columnOf,
  DELETED,
  deletesSoftly,
  type Generator,
  hasVersion,
  type Model,
  notes,
  owners,
  type Row,
  type Table,
  TABLES,
} from "./model_tables.ts";

/** A statement that has not run yet. */
export interface Change {
  readonly statement: { run(): Promise<number>; returning(): { find(): Promise<unknown[]> } };
  /** The rows that it returns, if it breaks no constraint. */
  readonly rows: readonly Row[];
  /** Whether `ifVersion()` finds no row. */
  readonly isStale?: boolean;
}

type MakeChange = (db: Session, model: Model, random: Generator, t: Table) => Change;

const WRITABLE = ["ownerId", "slug", "title", "score", "price", "data", "done"];
const DEFAULTS = {
  ...Object.fromEntries([...WRITABLE, "touched", "hooked", "deletedAt"].map((key) => [key, null])),
  done: false,
  version: 1,
};

/** `onUpdateWith()` also gives a new row its first value. */
const completed = (row: Row): Row => ({ ...DEFAULTS, touched: clock.tick, ...row });

/** One to three rows that differ in their unique columns, and leave out some of the others. */
function newRows(random: Generator): (Row & { id: number })[] {
  return Array.from({ length: 1 + random.below(3) }, (): Row & { id: number } => ({
    ...random.values(WRITABLE.filter(() => !random.oneIn(6))),
    id: random.value("id"),
  })).filter((row, at, all) =>
    all.findIndex(({ id, slug }) => id === row.id || slug === row.slug) === at
  );
}

const insert: MakeChange = (db, model, random, t) => {
  const given = newRows(random);
  const rows = given.map(completed);
  model.replace(t, [...model.all(t), ...rows]);
  return { statement: db.insert(t).values(given), rows };
};

const upsert: MakeChange = (db, model, random, t) => {
  const given = newRows(random);
  const target = random.oneOf(["id", "id", "slug"]);
  const copied = random.oneOf(["title", "price", "data", "done"]);
  const [updates, where] = [!random.oneIn(4), random.oneIn(3) ? random.condition(t, 0) : undefined];
  const overrides: Row = random.oneOf([{}, {}, { deletedAt: null }, { version: 1, touched: 0 }]);
  const rows: Row[] = [];
  for (const row of given.map(completed)) {
    const old = model.all(t).find((other) => row[target] !== null && other[target] === row[target]);
    const isReplaced = deletesSoftly(t) && Boolean(old?.deletedAt) && !("deletedAt" in overrides);
    if (old !== undefined) {
      if (!updates || (where !== undefined && !where.of(old))) continue;
    }

    const changed: Row = isReplaced
      ? { ...row, id: old!.id }
      : { [copied]: row[copied], deletedAt: null, ...overrides, hooked: clock.tick };
    // The version 1 of the overrides is never later than the row's.
    if (old !== undefined && hasVersion(t)) changed.version = old.version + 1;
    rows.push(old ? model.updated(t, old, changed) : row);
    model.replace(t, [...model.all(t).filter((other) => other !== old), rows.at(-1)!]);
  }
  const set = { [copied]: excluded(columnOf(t, copied)), ...overrides };
  const statement = db.insert(t).values(given).onConflict({
    columns: [columnOf(t, target)],
    ...(updates && { set, ...(where && { where: where.sql }) }),
  });
  return { statement, rows };
};

const insertSelect: MakeChange = (db, model, random, t) => {
  const from = random.oneOf(TABLES.filter((other) => other !== t));
  const where = random.condition(from);
  const rows = model.visible(from).filter(where.of)
    .filter((row) => !model.all(t).some(({ id }) => id === row.id))
    .map(({ id, data, price, touched }) => ({ ...DEFAULTS, id, data, price, touched }));
  model.replace(t, [...model.all(t), ...rows]);
  const { price, data, id, touched } = from;
  const query = db.select({ price, data, id, touched }).from(from);
  return { statement: db.insert(t).select(query.where(where.sql)).onConflict(), rows };
};

/** Picks the rows of an update or a delete: by a condition, by their version or by another table. */
function targets(model: Model, random: Generator, t: Table, withDeleted: boolean) {
  const candidates = model.visible(t, withDeleted);
  if (hasVersion(t) && random.oneIn(3)) {
    const id = random.value("id");
    const version = (model.all(t).find((row) => row.id === id)?.version ?? 1) - random.below(2);
    const rows = candidates.filter((row) => row.id === id && row.version === version);
    return { where: eq(t.id, id), rows, version };
  }
  const where = random.condition(t);
  const rows = candidates.filter(where.of);
  if (!random.oneIn(4)) return { where: where.sql, rows };
  const other = random.oneOf(TABLES.filter((other) => other !== t));
  return {
    where: and(where.sql, eq(t.ownerId, other.id)),
    rows: rows.filter((row) => model.visible(other).some(({ id }) => id === row.ownerId)),
    other,
  };
}

const update: MakeChange = (db, model, random, t) => {
  const { where, rows: old, version, other } = targets(model, random, t, false);
  const values = random.values(random.shuffled(WRITABLE).slice(0, 1 + random.below(2)));
  const score = random.oneIn(3) ? random.integer(t) : undefined;
  const raises = random.oneIn(5);
  const rows = old.map((row) =>
    model.updated(t, row, {
      ...values,
      ...(score && { score: score.of(row) }),
      ...(raises && { price: row.price === null ? null : (Number(row.price) + 0.25).toFixed(2) }),
      hooked: clock.tick,
    })
  );
  model.replace(t, [...model.all(t).filter((row) => !old.includes(row)), ...rows]);
  let statement = db.update(t).where(where).set({
    ...values,
    ...(score && { score: score.sql }),
    ...(raises && { price: add(t.price, "0.25") }),
  });
  if (other !== undefined) statement = statement.from(other);
  if (version !== undefined) statement = statement.ifVersion(version);
  return { statement, rows, isStale: version !== undefined && rows.length === 0 };
};

const remove: MakeChange = (db, model, random, t) => {
  const isHard = random.oneIn(2);
  const isSoft = deletesSoftly(t) && !isHard;
  const { where, rows: old, version, other } = targets(model, random, t, isHard);
  const rows = isSoft ? old.map((row) => model.updated(t, row, { deletedAt: DELETED })) : old;
  model.replace(t, [...model.all(t).filter((row) => !old.includes(row)), ...isSoft ? rows : []]);
  if (t === owners && !isSoft) {
    const kept = model.all(notes).filter((note) => !old.some(({ id }) => id === note.ownerId));
    model.replace(notes, kept);
  }
  let statement = db.delete(t).where(where);
  if (isHard) statement = statement.hard();
  if (other !== undefined) statement = statement.using(other);
  if (version !== undefined) statement = statement.ifVersion(version);
  return { statement, rows, isStale: version !== undefined && rows.length === 0 };
};

export const CHANGES: Readonly<Record<string, MakeChange>> = {
  insert,
  upsert,
  insertSelect,
  update,
  remove,
};
