// @ts-nocheck Expressions are made at run time.
/** Draws expressions on mapped numbers, and computes the same in JavaScript. */
import { Money, NUMBER_MAPPINGS, NUMBER_TYPES, numberCodec } from "./column_mappings.ts";

/** The number of cases that a test draws outside of a soak. */
export const ARITHMETIC_SEEDS = 120;

/** The columns' numbers, in steps of their mappings. None is 0, since they also divide. */
const STEPS = { a: [6, 10, -3, 41, null, 10], b: [2, 10, 7, null, 5, -9] };
const QUANTITIES = [2, 2, 3, 1, 5, 4];
/** The values of a column of doubles without a mapping. */
const RATES = [1.5, 2.5, 0.07, 19.99, 6, 0.25];
const IDS = QUANTITIES.map((_, index) => index + 1);
const EXPRESSIONS_PER_CASE = 20;
const NOISE = 1e-9;

/**
 * An expression. `make(t, db)` builds it for a table, `of(row, rows)` computes it for a row, and
 * `columns` are the drawn columns in it.
 */
const node = (text, make, of, columns = []) => ({ text, make, of, columns });
const QUANTITY = node("qty", (t) => t.qty, (row) => row.qty);
const RATE = node("rate", (t) => t.rate, (row) => row.rate);

/** A JavaScript function as SQL has it: NULL if an argument is NULL. */
const strict = (compute) => (...values) => values.includes(null) ? null : compute(...values);
const known = (values) => values.filter((value) => value !== null);
const total = (values) => values.reduce((sum, value) => sum + value, 0);
const ofKnown = (compute) => (values) => known(values).length ? compute(known(values)) : null;
const isSame = (a, b) => Math.abs(a - b) < NOISE;

function rounded(number, digits) {
  const scaled = Math.abs(number) * 10 ** digits;
  return Math.sign(number) * Math.round(scaled + NOISE) / 10 ** digits;
}

const COMPARISONS = {
  eq: isSame,
  ne: (a, b) => !isSame(a, b),
  lt: (a, b) => a < b - NOISE,
  lte: (a, b) => a < b + NOISE,
  gt: (a, b) => a > b + NOISE,
  gte: (a, b) => a > b - NOISE,
};
const AGGREGATES = {
  sum: ofKnown(total),
  avg: ofKnown((values) => total(values) / values.length),
  min: ofKnown((values) => Math.min(...values)),
  max: ofKnown((values) => Math.max(...values)),
  count: (values) => known(values).length,
  countDistinct: (values) => new Set(known(values).map((value) => rounded(value, 6))).size,
};
const WINDOW_VALUES = {
  lag: (values, at) => values[at - 1] ?? null,
  lead: (values, at) => values[at + 1] ?? null,
  firstValue: (values) => values[0],
  lastValue: (values, at) => values[at],
  nthValue: (values, at) => at >= 1 ? values[1] : null,
};

/** Draws the table and the expressions of one case. */
class Arithmetic {
  #orm;
  #choices;
  /** The functions in the expression that was drawn last. */
  used = [];

  constructor(orm, choices) {
    this.#orm = orm;
    this.#choices = choices;
    const column = (name, mapping = choices.pick(Object.keys(NUMBER_MAPPINGS))) => {
      const type = choices.pick(Object.keys(NUMBER_TYPES));
      return { name, type, mapping, ...NUMBER_MAPPINGS[mapping] };
    };
    this.a = column("a");
    this.b = choices.pick([{ ...this.a, name: "b" }, column("b", this.a.mapping), column("b")]);
  }

  table() {
    const { integer, real, table } = this.#orm;
    const declare = (column) => declareColumn(this.#orm, column);
    const mapped = { a: declare(this.a), b: declare(this.b), target: declare(this.a) };
    return table("amounts", {
      id: integer().primaryKey(),
      qty: integer(),
      rate: real(),
      ...mapped,
    });
  }

  /** The rows, with each value as a number. */
  numbers() {
    return IDS.map((id, at) => {
      const cell = ({ name, step }) => STEPS[name][at] && STEPS[name][at] * step;
      return { id, qty: QUANTITIES[at], rate: RATES[at], a: cell(this.a), b: cell(this.b) };
    });
  }

  #call(name, compute, ...args) {
    this.used.push(name);
    return node(
      `${name}(${args.map(({ text }) => text).join(", ")})`,
      (t, db) => this.#orm[name](...args.map(({ make }) => make(t, db))),
      (row, rows) => compute(...args.map(({ of }) => of(row, rows))),
      args.flatMap(({ columns }) => columns),
    );
  }

  #column(column) {
    return node(column.name, (t) => t[column.name], (row) => row[column.name], [column]);
  }

  #literal(content) {
    return node(JSON.stringify(content), () => content, () => content);
  }

  /** A value of the type that `a` has in the program. */
  #amount() {
    const number = this.#choices.pick([1, 6, 10, 12]) * this.a.step;
    return node(String(number), () => programValue(this.a, number), () => number);
  }

  /** An operand beside `a`. TypeScript lets only values of one type meet. */
  #peer() {
    return this.#choices.pick([
      () => this.#amount(),
      () => this.#call("value", (number) => number, this.#amount()),
      () => this.#peerColumn(),
      () => this.#peerColumn(),
    ])();
  }

  #peerColumn() {
    const { a, b } = this;
    return this.#column(a.fromNumber === b.fromNumber ? b : a);
  }

  /** A number without a mapping beside `a`, on either side. */
  #mixed() {
    const column = this.#column(this.a);
    if (this.a.fromNumber || this.a.precision) return ["select", column];

    const plain = this.#choices.pick([QUANTITY, RATE]);
    const sides = this.#choices.pick([[column, plain], [plain, column]]);
    const between = this.#literal(this.#choices.pick([6.001, 5.999, 10.004]) * this.a.step);
    const wholeNumber = this.#literal("integer");
    return this.#choices.pick([
      () => ["update", plain],
      () => ["copy", plain],
      () => ["select", this.#call("add", strict((x, y) => x + y), ...sides)],
      () => ["select", this.#call("subtract", strict((x, y) => x - y), ...sides)],
      () => ["select", this.#call("coalesce", (x, y) => x ?? y, ...sides)],
      () => ["select", this.#comparison(...sides)],
      () => ["select", this.#comparison(column, between)],
      () => ["select", this.#call("add", strict((x, y) => x + y), column, between)],
      () => ["select", this.#call("cast", strict((x) => rounded(x, 0)), column, wholeNumber)],
      () => ["select", this.#rank()],
    ])();
  }

  #comparison(left, right) {
    const name = this.#choices.pick(Object.keys(COMPARISONS));
    return this.#call(name, strict(COMPARISONS[name]), left, right);
  }

  /** The place of a row in the order of `a`, where NULL is last. */
  #rank() {
    const { over, rank } = this.#orm;
    const isBefore = (a, b) => a !== null && (b === null || a < b);
    return node(
      "rank() by a",
      (t) => over(rank(), { orderBy: [t.a] }),
      (row, rows) => 1 + rows.filter(({ a }) => isBefore(a, row.a)).length,
      [this.a],
    );
  }

  #product(left) {
    if (this.a.precision || this.b.precision) return left;
    return this.#call("multiply", strict((a, b) => a * b), left, this.#column(this.b));
  }

  /** The right side of a sum or of a comparison by size, which may be a query. */
  #term() {
    if (this.a.fromNumber !== undefined || !this.#choices.oneIn(4)) return this.#peer();

    const { columns: [column] } = this.#peerColumn();
    return node(
      `select max(${column.name})`,
      (t, db) => db.select({ x: this.#orm.max(t[column.name]) }).from(t),
      (_, rows) => AGGREGATES.max(rows.map((row) => row[column.name])),
      [column],
    );
  }

  #factor() {
    return this.#choices.pick([
      this.#literal(2),
      this.#literal(this.a.fromNumber ? 3 : 1.5),
      QUANTITY,
    ]);
  }

  /** A number for each row. */
  scalar(depth) {
    if (depth === 0) return this.#column(this.a);

    const inner = () => this.scalar(depth - 1);
    const times = strict((a, b) => a * b);
    const forms = [
      () => this.#call("add", strict((a, b) => a + b), inner(), this.#term()),
      () => this.#call("subtract", strict((a, b) => a - b), inner(), this.#term()),
      () => this.#call("multiply", times, inner(), this.#factor()),
      () => this.#call("coalesce", (a, b) => a ?? b, inner(), this.#peer()),
      () => this.#choice(inner()),
      () => this.#subquery(),
    ];
    // Another type holds only what its column can, so it is rounded after every step.
    const isFine = this.a.precision === undefined;
    if (isFine) {
      const digits = this.#literal(this.#choices.pick([0, 1, -1]));
      forms.push(
        () => this.#call("multiply", times, QUANTITY, inner()),
        () => this.#call("round", strict(rounded), inner(), digits),
        () => this.#call("cast", (a) => a, inner(), this.#literal("real")),
      );
    }
    if (isFine) forms.push(() => this.#call("add", strict((a, b) => a + b), inner(), QUANTITY));
    forms.push(() => this.#product(inner()));
    return this.#choices.pick(forms)();
  }

  /** A division. That of two whole numbers needs an option, so one has fractions. */
  #quotient() {
    const dividend = this.scalar(this.#choices.pick([0, 1]));
    if (this.a.step >= 1 || dividend.text.includes("cast")) return dividend;

    const byColumn = [this.a, this.b].every(({ precision }) => precision === undefined);
    const divisor = byColumn && this.#choices.oneIn(3) ? this.#column(this.b) : this.#factor();
    return this.#call("divide", strict((a, b) => a / b), dividend, divisor);
  }

  #choice(result) {
    const { caseWhen, gt, Sql, value } = this.#orm;
    const other = this.#peer();
    const asSql = (given) => given instanceof Sql ? given : value(given);
    this.used.push("caseWhen");
    return node(
      `caseWhen(qty > 2, ${result.text}, ${other.text})`,
      (t, db) => caseWhen([[gt(t.qty, 2), result.make(t, db)]], asSql(other.make(t, db))),
      (row, rows) => (row.qty > 2 ? result : other).of(row, rows),
      [...result.columns, ...other.columns],
    );
  }

  #subquery() {
    const name = this.#choices.pick(["max", "sum"]);
    return node(
      `value(select ${name}(a))`,
      (t, db) => this.#orm.value(db.select({ x: this.#orm[name](t.a) }).from(t)),
      (_, rows) => AGGREGATES[name](rows.map(({ a }) => a)),
      [this.a],
    );
  }

  #condition(left, right) {
    const name = this.#choices.pick([...Object.keys(COMPARISONS), "between", "inArray"]);
    if (name in COMPARISONS) {
      right ??= name === "eq" || name === "ne" ? this.#peer() : this.#term();
      return this.#call(name, strict(COMPARISONS[name]), left, right);
    }

    const [low, high] = [this.#amount(), this.#amount()];
    if (name === "between") {
      const isWithin = (x, from, to) => COMPARISONS.gte(x, from) && COMPARISONS.lte(x, to);
      return this.#call(name, strict(isWithin), left, low, high);
    }
    const both = (method) => () => [low[method](), high[method]()];
    const list = node(`[${low.text}, ${high.text}]`, both("make"), both("of"));
    return this.#call(name, strict((x, all) => all.some((one) => isSame(one, x))), left, list);
  }

  /** An aggregate of all rows, or with `frameOf` of a window's. */
  #aggregate(name, frameOf = (rows) => rows) {
    const term = this.scalar(this.#choices.pick([0, 1]));
    const isFiltered = this.#choices.oneIn(3);
    this.used.push(name, ...isFiltered ? ["filter"] : []);
    return node(
      `${name}(${term.text})${isFiltered ? " where qty > 1" : ""}`,
      (t, db) => {
        const aggregate = this.#orm[name](term.make(t, db));
        return isFiltered ? this.#orm.filter(aggregate, this.#orm.gt(t.qty, 1)) : aggregate;
      },
      (row, rows) =>
        AGGREGATES[name](
          frameOf(rows, row).filter(({ qty }) => !isFiltered || qty > 1)
            .map((each) => term.of(each, rows)),
        ),
      term.columns,
    );
  }

  #window() {
    const name = this.#choices.pick([...Object.keys(WINDOW_VALUES), "sum", "avg", "max"]);
    const windowed = name in AGGREGATES
      ? this.#aggregate(name, (rows, { id }) => rows.slice(0, id))
      : this.#windowValue(name);
    this.used.push("over");
    return {
      ...windowed,
      text: `over(${windowed.text})`,
      make: (t, db) => this.#orm.over(windowed.make(t, db), { orderBy: [t.id] }),
    };
  }

  #windowValue(name) {
    const term = this.scalar(this.#choices.pick([0, 1]));
    const call = this.#call(name, null, term, ...name === "nthValue" ? [this.#literal(2)] : []);
    const of = ({ id }, rows) => WINDOW_VALUES[name](rows.map((row) => term.of(row, rows)), id - 1);
    return { ...call, of };
  }

  #neighbours() {
    const { count, over } = this.#orm;
    const distance = 4 * this.a.step;
    const frame = { unit: "range", start: { preceding: distance }, end: { following: distance } };
    const isNear = (a, b) => a === null || b === null ? a === b : Math.abs(a - b) <= distance;
    return node(
      `count() within ${distance} of a`,
      (t) => over(count(), { orderBy: [t.a], frame }),
      (row, rows) => rows.filter(({ a }) => isNear(a, row.a)).length,
      [this.a],
    );
  }

  /** A field that follows `a` in a set operation, which has one type for both. */
  #united() {
    const isAlike = this.a.type === this.b.type;
    const field = isAlike ? this.#peerColumn() : this.#column(this.a);
    const [column] = field.columns;
    return { ...field, columns: [{ ...column, mayRefuse: column.mapping !== this.a.mapping }] };
  }

  /** An expression, and the place in which it is used. */
  draw() {
    this.used = [];
    const pick = (list) => this.#choices.pick(list);
    const number = () => this.#choices.oneIn(4) ? this.#quotient() : this.scalar(pick([1, 2]));
    const amounts = ["sum", "min", "max", ...this.a.fromNumber ? [] : ["avg"]];
    const forms = [
      () => ["select", number()],
      () => ["subquery", number()],
      () => ["update", number()],
      () => this.#mixed(),
      () => this.#mixed(),
      () => ["union", this.#united()],
      () => ["copy", this.#choices.oneIn(2) ? this.#peerColumn() : this.scalar(1)],
      () => ["select", this.#condition(this.scalar(pick([0, 1])))],
      () => ["aggregate", this.#aggregate(pick(Object.keys(AGGREGATES)))],
      () => ["aggregate", this.#condition(this.#aggregate(pick(amounts)), this.#amount())],
      () => ["select", this.#window()],
    ];
    // SQLite cannot measure decimals.
    if (this.a.type !== "numeric") forms.push(() => ["select", this.#neighbours()]);
    return pick(forms)();
  }
}

function declareColumn(orm, { type, mapping, scale, declared }) {
  return scale
    ? orm[type]().scaled(scale)
    : orm[type]().mapped(numberCodec(type, mapping), declared);
}

function programValue({ fromNumber }, number) {
  return number === null || fromNumber === undefined ? number : fromNumber(number);
}

/** A result as a number, or as it is if it is NULL or a truth value. */
function numberOf(result) {
  if (result instanceof Money) return result.amount;
  return result === null || typeof result === "boolean" ? result : Number(result);
}

/** The places of an expression. Each gives its values, in the order of the rows. */
const PLACES = {
  select: (db, t, x) => db.select({ x }).from(t).orderBy(t.id).find(),
  aggregate: (db, t, x) => db.select({ x }).from(t).find(),
  subquery(db, t, x) {
    const inner = db.select({ id: t.id, x }).from(t).as("inner");
    return db.select({ x: inner.x }).from(inner).orderBy(inner.id).find();
  },
  async union(db, t, x, { orm }) {
    const none = db.select({ id: t.id, x: t.a }).from(t).where(orm.lt(t.id, 0));
    const both = none.unionAll(db.select({ id: t.id, x }).from(t));
    return (await both.find()).sort((first, second) => first.id - second.id);
  },
  async update(db, t, x) {
    await db.update(t).set({ target: x }).all().run();
    return PLACES.select(db, t, t.target);
  },
  async copy(db, t, x, { copies }) {
    await db.delete(copies).all().run();
    await db.insert(copies).select(db.select({ id: t.id, target: x }).from(t)).run();
    return PLACES.select(db, copies, copies.target);
  },
};

/** How far a result may be from JavaScript's: a column, and a type other than `number`, round. */
function toleranceOf(place, { a }, { columns, text }) {
  const isStored = place === "update" || place === "copy";
  const storedUnit = isStored ? Math.abs(numberOf(a.read(1)) - numberOf(a.read(0))) : 0;
  const precision = Math.max(0, ...[a, ...columns].map(({ precision }) => precision ?? 0));
  // A division of another type drops what is less than its stored unit.
  const isCut = a.fromNumber !== undefined && text.startsWith("divide");
  return Math.max(storedUnit, precision) / (isCut ? 1 : 2) + 1e-6;
}

/**
 * Runs the expressions of one case with the functions of `orm`. The outcome of each is `right`,
 * `refused` or `wrong`, and `mayRefuse` says whether one of its mappings allows a refusal.
 */
export async function checkArithmetic(orm, db, choices) {
  const drawer = new Arithmetic(orm, choices);
  const { a, b } = drawer;
  const t = drawer.table();
  const copies = orm.table("copies", {
    id: orm.integer(),
    target: declareColumn(orm, a),
  });
  const rows = drawer.numbers();
  await db.script("DROP TABLE IF EXISTS amounts; DROP TABLE IF EXISTS copies");
  await db.createTables(t, copies);
  await db.insert(t)
    .values(rows.map((row) => ({ ...row, a: programValue(a, row.a), b: programValue(b, row.b) })))
    .run();

  const results = [];
  for (let turn = 0; turn < EXPRESSIONS_PER_CASE; turn++) {
    const [place, expression] = drawer.draw();
    const expected = (place === "aggregate" ? [rows[0]] : rows).map((row) =>
      expression.of(row, rows)
    );
    const tolerance = toleranceOf(place, drawer, expression);
    const isRight = (value, at) =>
      typeof value === "number" && typeof expected[at] === "number"
        ? Math.abs(value - expected[at]) <= tolerance
        : value === expected[at];

    let actual, outcome;
    try {
      const found = await PLACES[place](db, t, expression.make(t, db), { orm, copies });
      actual = found.map(({ x }) => numberOf(x));
      outcome = actual.length === expected.length && actual.every(isRight) ? "right" : "wrong";
    } catch (error) {
      actual = error.message;
      outcome = error.code === "bad_query" ? "refused" : "wrong";
    }

    if (outcome === "right") choices.cover(...drawer.used, a.type, a.mapping);
    results.push({
      text: `${place} ${expression.text}, with a ${a.type} ${a.mapping}, b ${b.type} ${b.mapping}`,
      mayRefuse: [a, ...expression.columns].some(({ mayRefuse }) => mayRefuse),
      outcome,
      actual,
      expected,
    });
  }
  return results;
}
