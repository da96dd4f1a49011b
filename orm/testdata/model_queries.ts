/** Random queries of the model check, each with the rows that the plain model gives. */
import {
  and,
  asc,
  coalesce,
  count,
  countDistinct,
  desc,
  divide,
  eq,
  exists,
  gt,
  inArray,
  many,
  max,
  min,
  not,
  one,
  Schema,
  type Session,
  sum,
} from "../mod.ts";
import {
  columnOf,
  type Generator,
  keyOf,
  type Model,
  notes,
  owners,
  type Row,
  type Table,
  TABLES,
  tags,
} from "./model_tables.ts";

/** A query and its expected result. */
export interface Query {
  readonly actual: Promise<unknown>;
  readonly expected: unknown;
  /** Whether the result is a list of rows in no particular order. */
  readonly unordered?: boolean;
}

type MakeQuery = (db: Session, model: Model, random: Generator) => Query;

const FIELDS = ["ownerId", "title", "score", "price", "data", "done"];

const fieldsOf = (t: Table, keys: readonly string[]) =>
  Object.fromEntries(keys.map((key) => [key, columnOf(t, key)]));
const project = (rows: readonly Row[], keys: readonly string[]): Row[] =>
  rows.map((row) => Object.fromEntries(keys.map((key) => [key, row[key]])));
const groupsOf = (rows: readonly Row[], key: (row: Row) => unknown) => {
  const groups = new Map<string, Row[]>();
  for (const row of rows) groups.set(keyOf(key(row)), [...groups.get(keyOf(key(row))) ?? [], row]);
  return [...groups.values()];
};
const distinct = (rows: readonly Row[]) => groupsOf(rows, (row) => row).map(([first]) => first!);

/** A total order. NULL counts as the greatest value. */
function order(t: Table, random: Generator) {
  const key = random.oneOf(["title", "score", "price", "done"]);
  const sign = random.oneOf([1, -1]);
  const rank = (row: Row) => key === "price" ? Number(row[key]) : row[key];
  const compare = (a: Row, b: Row) =>
    a[key] === null || b[key] === null
      ? Number(a[key] === null) - Number(b[key] === null)
      : Number(rank(a) > rank(b)) - Number(rank(a) < rank(b));
  return {
    terms: [(sign > 0 ? asc : desc)(columnOf(t, key)), t.id],
    sort: (rows: readonly Row[]) => rows.toSorted((a, b) => sign * compare(a, b) || a.id - b.id),
  };
}

const select: MakeQuery = (db, model, random) => {
  const t = random.oneOf(TABLES);
  const [where, { terms, sort }, withDeleted] = [
    random.condition(t),
    order(t, random),
    random.oneIn(4),
  ];
  let query = db.select().from(t).where(where.sql).orderBy(...terms);
  let rows = sort(model.visible(t, withDeleted).filter(where.of));
  if (withDeleted) query = query.withDeleted();
  if (random.oneIn(3)) [query, rows] = [query.offset(2), rows.slice(2)];
  if (random.oneIn(3)) {
    const limit = random.below(4);
    [query, rows] = [query.limit(limit), rows.slice(0, limit)];
  }
  return random.oneOf<() => Query>([
    () => ({ actual: query.find(), expected: rows }),
    () => ({ actual: query.prepare().find(), expected: rows }),
    () => ({ actual: Array.fromAsync(query.stream({ batchRows: 4 })), expected: rows }),
    () => ({ actual: query.first(), expected: rows[0] }),
    () => ({ actual: query.count(), expected: rows.length }),
  ])();
};

const joined: MakeQuery = (db, model, random) => {
  const [a, b] = random.shuffled(TABLES) as [Table, Table];
  const kind = random.oneOf(["innerJoin", "leftJoin", "rightJoin", "fullJoin"] as const);
  const [on, withDeleted] = [random.condition(b, 0), random.oneIn(4)];
  const [left, right] = [model.visible(a, withDeleted), model.visible(b, withDeleted)];
  const expected: Row[] = left.flatMap((x) =>
    right.filter((y) => x.id === y.ownerId && on.of(y)).map((y) => ({ a: x.id, b: y.id }))
  );
  const unmatched = (side: string, rows: Row[]) =>
    rows.filter(({ id }) => !expected.some((pair) => pair[side] === id))
      .map(({ id }) => ({ a: null, b: null, [side]: id }));
  if (kind === "leftJoin" || kind === "fullJoin") expected.push(...unmatched("a", left));
  if (kind === "rightJoin" || kind === "fullJoin") expected.push(...unmatched("b", right));
  const query = db.select({ a: a.id, b: b.id }).from(a)[kind](b, and(eq(a.id, b.ownerId), on.sql));
  return { actual: (withDeleted ? query.withDeleted() : query).find(), expected, unordered: true };
};

const grouped: MakeQuery = (db, model, random) => {
  const t = random.oneOf(TABLES);
  const [key, where, least] = [random.oneOf(FIELDS), random.condition(t, 1), random.below(2)];
  const actual = db.select({
    key: columnOf(t, key),
    documents: countDistinct(t.data),
    half: divide(coalesce(sum(t.score), 0), 2, { keepFraction: false }),
    total: sum(t.price),
    dearest: max(t.price),
    title: min(t.title),
  }).from(t).where(where.sql).groupBy(columnOf(t, key)).having(gt(count(), least)).find();
  const groups = groupsOf(model.visible(t).filter(where.of), (row) => row[key]);
  const expected = groups.filter((rows) => rows.length > least).map((rows) => {
    const given = (key: string) => rows.map((row) => row[key]).filter((value) => value !== null);
    const total = (key: string) => given(key).reduce((sum, value) => sum + Number(value), 0);
    const hasPrice = given("price").length > 0;
    return {
      key: rows[0]![key],
      documents: new Set(given("data").map(keyOf)).size,
      half: Math.trunc(total("score") / 2) + 0,
      total: hasPrice ? total("price").toFixed(2) : null,
      dearest: hasPrice ? Math.max(...given("price")).toFixed(2) : null,
      title: given("title").sort()[0] ?? null,
    };
  });
  return { actual, expected, unordered: true };
};

/** `distinct()` and set operations, whose sides list the same fields in different orders. */
const combined: MakeQuery = (db, model, random) => {
  const keys = random.shuffled(FIELDS).slice(0, 1 + random.below(2));
  const side = (depth: number) => {
    const t = random.oneOf(TABLES);
    const where = random.condition(t, 0);
    let query = db.select(fieldsOf(t, random.shuffled(keys))).from(t).where(where.sql);
    let rows = project(model.visible(t).filter(where.of), keys);
    if (random.oneIn(4)) [query, rows] = [query.distinct(), distinct(rows)];
    for (let left = random.below(depth + 1); left > 0; left--) {
      const operation = random.oneOf(["union", "unionAll", "intersect", "except"] as const);
      const other = side(depth - 1);
      const isShared = (row: Row) => other.rows.map(keyOf).includes(keyOf(row));
      query = query[operation](other.query);
      if (operation.startsWith("union")) rows = [...rows, ...other.rows];
      else rows = rows.filter((row) => isShared(row) === (operation === "intersect"));
      if (operation !== "unionAll") rows = distinct(rows);
    }
    return { query, rows };
  };
  const { query, rows } = side(2);
  if (random.oneIn(4)) return { actual: query.count(), expected: rows.length };
  return { actual: query.find(), expected: rows, unordered: true };
};

const firstOfEach: MakeQuery = (db, model, random) => {
  const t = random.oneOf(TABLES);
  const [key, { terms, sort }] = [random.oneOf(FIELDS), order(t, random)];
  return {
    actual: db.select().from(t).distinctOn(columnOf(t, key)).orderBy(...terms).find(),
    expected: groupsOf(sort(model.visible(t)), (row) => row[key]).map(([first]) => first),
  };
};

const nested: MakeQuery = (db, model, random) => {
  const [a, b] = random.shuffled(TABLES) as [Table, Table];
  const [key, where] = [random.oneOf(FIELDS), random.condition(b, 0)];
  const [outer, inner] = [columnOf(a, key), columnOf(b, key)];
  const values = db.select({ inner }).from(b).where(where.sql);
  const found = model.visible(b).filter(where.of).map((row) => keyOf(row[key]));
  const matches = (row: Row) => row[key] !== null && found.includes(keyOf(row[key]));
  const wanted = random.oneIn(2);
  const condition = wanted ? inArray(outer, values) : not(exists(values.where(eq(inner, outer))));
  return {
    actual: db.select().from(a).where(condition).orderBy(a.id).find(),
    expected: model.visible(a).filter((row) => matches(row) === wanted),
  };
};

const schema = new Schema({ owners, notes, tags }, {
  owners: { tags: many("tags", { from: "id", to: "ownerId" }) },
  notes: { owner: one("owners", { from: "ownerId", to: "id" }) },
});

const related: MakeQuery = (db, model, random) => {
  if (random.oneIn(2)) {
    return {
      actual: schema.find(db, "notes", { orderBy: [notes.id], with: { owner: true } }),
      expected: model.visible(notes).map((note) => ({
        ...note,
        owner: model.visible(owners).find(({ id }) => id === note.ownerId) ?? null,
      })),
    };
  }
  const [where, { terms, sort }] = [random.condition(tags, 0), order(tags, random)];
  const tagsOf = ({ id }: Row) => model.visible(tags).filter(({ ownerId }) => ownerId === id);
  return {
    actual: schema.find(db, "owners", {
      where: schema.some("owners", "tags"),
      orderBy: [owners.id],
      with: { tags: { where: where.sql, orderBy: terms, limit: 2 } },
      count: { tags: true },
    }),
    expected: model.visible(owners).filter((owner) => tagsOf(owner).length > 0).map((owner) => ({
      ...owner,
      tags: sort(tagsOf(owner).filter(where.of)).slice(0, 2),
      _count: { tags: tagsOf(owner).length },
    })),
  };
};

export const QUERIES: Readonly<Record<string, MakeQuery>> = {
  select,
  joined,
  grouped,
  combined,
  firstOfEach,
  nested,
  related,
};
