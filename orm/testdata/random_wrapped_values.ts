// @ts-nocheck Expressions are made at run time.
/** Runs an expression on a column of any type, and again with the column's values wrapped. */
import { isDeepStrictEqual } from "node:util";
import { WRAPPERS } from "./column_mappings.ts";
import { COLUMNS } from "./expression_columns.ts";

/** The type that only SQLite has, which {@linkcode COLUMNS} lacks. */
const CELLS = { type: "dynamic", args: [], kind: "dynamic", values: [1n, 1.5, "a"] };
const NUMBERS = ["integer", "bigint", "real", "numeric"];

const isDated = (kind) => ["timestamp", "instant", "date"].includes(kind);
const isList = (kind) => kind.endsWith("[]");
const isSorted = (kind) => !isList(kind) && !["json", "boolean", "uuid", "blob"].includes(kind);
const always = () => true;

/**
 * How a function is called: `fits(kind)` says for which columns, and `call(f, c)` makes the
 * expression from `c.orm`, the column `c.x` and values `c.one()`.
 */
const answer = (fits, call) => ({ fits, call, isWrapped: false });
const valued = (fits, call) => ({ fits, call, isWrapped: true });
const operand = (c) => c.pick([c.one, () => c.orm.value(c.one()), () => c.y])();
const comparison = (fits) =>
  answer(fits, (f, c) => f(c.x, c.kind === "text" ? operand(c) : c.peer()));
const membership = answer(always, (f, c) => f(c.x, Array.from({ length: c.pick([2, 10]) }, c.one)));
const inWindow = (...more) =>
  valued(always, (f, c) => c.orm.over(f(c.x, ...more.map((each) => each(c))), c.window));
const listTest = answer(isList, (f, c) => f(c.x, c.peer()));
const pattern = answer((kind) => kind === "text", (f, c) => f(c.x, "a%"));
const letterCase = answer((kind) => kind === "text", (f, c) => f(c.x));
const jsonPart = (...path) => answer((kind) => kind === "json", (f, c) => f(c.x, ...path));
const move = valued(isDated, (f, c) => f(c.x, "P1M1D"));
const term = valued((kind) => kind === "interval", (f, c) => f(c.x, c.peer()));
const extreme = { ...valued(isSorted, (f, c) => f(c.x)), isAggregate: true };
const counter = { ...answer(always, (f, c) => f(c.x)), isAggregate: true };
const place = (direction) =>
  answer(isSorted, (f, c) => c.orm.over(c.orm.rank(), { orderBy: [f(c.x, direction)] }));
const ranking = (...args) =>
  answer(isSorted, (f, c) => c.orm.over(f(...args), { orderBy: [c.x, c.id] }));
const existence = answer(always, (f, c) => f(c.rows.where(c.orm.eq(c.x, c.one()))));

const CALLS = {
  eq: comparison(always),
  ne: comparison(always),
  lt: comparison(isSorted),
  lte: comparison(isSorted),
  gt: comparison(isSorted),
  gte: comparison(isSorted),
  between: answer(isSorted, (f, c) => f(c.x, c.one(), c.peer())),
  inArray: membership,
  notInArray: membership,
  isNull: answer(always, (f, c) => f(c.x)),
  isNotNull: answer(always, (f, c) => f(c.x)),
  exists: existence,
  notExists: existence,
  coalesce: valued(always, (f, c) => f(c.x, c.peer())),
  caseWhen: valued(always, (f, c) => f([[c.orm.gt(c.id, 4), c.orm.value(c.one())]], c.x)),
  value: valued(always, (f, c) => f(c.rows.orderBy(c.id).limit(1), c.x.kind)),
  add: term,
  subtract: term,
  sum: {
    ...valued((kind) => [...NUMBERS, "interval"].includes(kind), (f, c) => f(c.x)),
    isAggregate: true,
  },
  min: extreme,
  max: extreme,
  count: counter,
  countDistinct: counter,
  lag: inWindow(() => 1, (c) => c.one()),
  lead: inWindow(),
  firstValue: inWindow(),
  lastValue: inWindow(),
  nthValue: inWindow(() => 2),
  asc: place(),
  desc: place(),
  orderOf: place("desc"),
  rank: ranking(),
  denseRank: ranking(),
  rowNumber: ranking(),
  percentRank: ranking(),
  cumeDist: ranking(),
  ntile: ranking(3),
  greatest: valued(isSorted, (f, c) => f(c.x, c.peer())),
  least: valued(isSorted, (f, c) => f(c.x, c.peer(), c.one())),
  dateAdd: move,
  dateSubtract: move,
  dateTrunc: valued(isDated, (f, c) => f("month", c.x)),
  arrayContains: listTest,
  arrayContained: listTest,
  arrayOverlaps: listTest,
  like: pattern,
  ilike: pattern,
  lower: letterCase,
  upper: letterCase,
  jsonGet: jsonPart("list"),
  jsonText: jsonPart("s"),
  jsonNumber: jsonPart("n"),
  jsonHas: jsonPart("s"),
  jsonLength: jsonPart("list"),
  jsonMerge: answer((kind) => kind === "json", (f, c) => f(c.x, { n: 1 })),
  jsonContains: jsonPart({ n: 9 }),
};

/** Runs each function that fits a drawn column, and returns those whose results differ. */
export async function checkWrappedValues(orm, db, choices) {
  const name = choices.pick([...Object.keys(COLUMNS), ...db.dialect.name === "sqlite" ? [""] : []]);
  const { type, args, kind, values, isArray } = COLUMNS[name] ?? CELLS;
  const mapping = choices.pick(Object.keys(WRAPPERS));
  const { read, write } = WRAPPERS[mapping];
  const declared = NUMBERS.includes(kind) ? { scale: 1 } : { keepsOrder: true };
  const declare = () => isArray ? orm[type](...args).array() : orm[type](...args);
  const tableOf = (column) => orm.table("cells", { id: orm.integer(), x: column(), y: column() });
  const [plain, mapped] = [
    tableOf(declare),
    tableOf(() => declare().mapped(WRAPPERS[mapping], declared)),
  ];

  const cells = [...values, null];
  await db.script("DROP TABLE IF EXISTS cells");
  await db.createTables(plain);
  await db.insert(plain).values(cells.map((x, id) => ({ id, x, y: cells.at(-id) }))).run();

  const faults = [];
  for (const [called, form] of Object.entries(CALLS)) {
    const { fits, call, isWrapped, isAggregate } = form;
    if (!fits(kind)) continue;

    // Both runs make the same choices.
    const start = choices.pick([0, 1, 2, 3, 4, 5]);
    const run = async (t, wrap) => {
      let turn = start;
      const pick = (list) => list[turn++ % list.length];
      const one = () => wrap(pick(values));
      const peer = () => pick([one, () => t.y])();
      const rows = db.select({ x: t.x }).from(t);
      const window = { orderBy: [t.id] };
      const x = call(orm[called], { ...t, orm, kind, pick, one, peer, rows, window });
      const query = db.select({ x }).from(t);
      return (await (isAggregate ? query : query.orderBy(t.id)).find()).map((row) => row.x);
    };
    const unwrap = (result) => isWrapped && result !== null ? write(result) : result;

    const expected = await run(plain, (content) => content);
    const actual = await run(mapped, read)
      .then((results) => results.map(unwrap))
      .catch((error) => error.message);
    if (isDeepStrictEqual(actual, expected)) choices.cover(called, type, mapping);
    else faults.push({ text: `${called} of ${name || type} ${mapping}`, actual, expected });
  }
  return faults;
}
