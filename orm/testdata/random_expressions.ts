// @ts-nocheck Functions and their arguments are chosen at run time.
/** Draws expressions from the functions that `orm/models` exports. */
import * as orm from "../models/mod.ts";
import { COLUMNS } from "./expression_columns.ts";

/** The kinds that an expression can be drawn for. */
export const KINDS = [...new Set(Object.values(COLUMNS).map(({ kind }) => kind))];

const NUMBERS = ["integer", "bigint", "real", "numeric"];
const DATED = ["timestamp", "instant", "date"];
const LISTS = KINDS.filter((kind) => kind.endsWith("[]"));
const ZONES = ["UTC", "UTC", "Europe/Berlin", "America/New_York", "Asia/Kathmandu"];
const UNITS = ["year", "quarter", "month", "week", "day", "hour", "minute", "second"];
const SCALAR_PATHS = [["n"], ["s"], ["absent"]];
const PATHS = [...SCALAR_PATHS, [], ["mixed"], ["list"], ["list", 0], ["list", -1], ["mixed", "c"]];

/** The casts that PostgreSQL has and that no value fails, by their target. See also `roundTrip`. */
const CASTS = {
  integer: [...NUMBERS, "boolean"],
  bigint: NUMBERS,
  real: NUMBERS,
  numeric: NUMBERS,
  boolean: ["integer"],
  text: KINDS,
  timestamp: DATED,
  instant: DATED,
  date: DATED,
  time: ["timestamp", "instant", "interval"],
  interval: ["time", "interval"],
};

/** An expression, and the code that makes it. */
class Drawn {
  constructor(sql, code) {
    this.sql = sql;
    this.code = code;
  }
}

function unwrap(argument) {
  if (argument instanceof Drawn) return argument.sql;
  if (Array.isArray(argument)) return argument.map(unwrap);
  if (argument?.constructor !== Object) return argument;
  return Object.fromEntries(Object.entries(argument).map(([key, item]) => [key, unwrap(item)]));
}

/** The source code of a value or an expression. */
export function codeOf(argument) {
  if (argument instanceof Drawn) return argument.code;
  if (Array.isArray(argument)) return `[${argument.map(codeOf).join(", ")}]`;
  if (argument instanceof Date) return `new Date("${argument.toISOString()}")`;
  if (argument instanceof Uint8Array) return `Uint8Array.of(${argument.join(", ")})`;
  if (typeof argument === "bigint") return `${argument}n`;
  if (argument?.constructor !== Object) return JSON.stringify(argument);
  const members = Object.entries(argument).map(([key, item]) => `${key}: ${codeOf(item)}`);
  return `{ ${members.join(", ")} }`;
}

const arithmetic = (name) => ({
  kinds: name === "add" || name === "subtract" ? [...NUMBERS, "interval"] : NUMBERS,
  draw(d, kind) {
    const narrower = { real: ["integer"], numeric: ["integer", "bigint"] }[kind] ?? [];
    const other = d.pick([kind, kind, ...narrower]);
    const [left, right] = d.shuffled([kind, other]);
    if (left === "integer" && right === "real" && d.chance(2)) {
      return d.call(name, d.any(left), d.pick([0.5, 0.25, 1.5]));
    }
    // A division by zero differs, as the manual says; so does a product beyond 64 bits.
    if (name === "divide") {
      const options = kind === "integer" || kind === "bigint" ? [{ keepFraction: false }] : [];
      return d.call(name, d.any(left), d.divisor(right, left), ...options);
    }
    if (name === "multiply" && kind === "bigint") return d.call(name, d.any(kind), 3n);
    const isPlain = d.chance(3) && (left === right || kind === "numeric") && right !== "bigint";
    return d.call(name, d.any(left), isPlain ? d.constant(right) : d.any(right));
  },
});
const comparison = (name) => ({
  kinds: ["boolean"],
  draw(d) {
    const kind = d.kind();
    return d.call(name, d.any(kind), d.comparand(kind));
  },
});
const condition = (draw) => ({ kinds: ["boolean"], draw });
const junction = (name) => condition((d) => d.call(name, d.any("boolean"), d.any("boolean")));
const membership = (name) =>
  condition((d) => {
    const kind = d.kind();
    const items = Array.from({ length: d.pick([0, 1, 3, 10]) }, () => d.constant(kind));
    const isQuery = d.rows !== undefined && d.chance(3);
    return d.call(name, d.any(kind), isQuery ? d.subquery(kind) : items);
  });
const existence = (name) => ({
  ...condition((d) => d.call(name, d.subquery(d.kind()))),
  needsQuery: true,
});
const pattern = (name) =>
  condition((d) => d.call(name, d.any("text"), d.pick(["a%", "%a", "_", "a\\%b", "%0%", "A_A"])));
const listTest = (name) =>
  condition((d) => {
    const kind = d.pick(LISTS);
    return d.call(name, d.any(kind), d.chance(2) ? d.constant(kind) : d.any(kind));
  });
const letterCase = (name) => ({ kinds: ["text"], draw: (d) => d.call(name, d.any("text")) });
const choice = (name) => ({
  kinds: [...NUMBERS, ...DATED],
  draw: (d, kind) => d.call(name, d.any(kind), d.chance(2) ? d.constant(kind) : d.any(kind)),
});
const move = (name) => ({
  kinds: DATED,
  draw: (d, kind) =>
    d.call(name, d.any(kind), d.chance(4) ? d.any("interval") : d.constant("interval"), d.zone()),
});
const jsonPart = (name, kind) => ({
  kinds: [kind],
  // A definition prints objects, arrays and huge numbers in SQLite's way, as the manual says.
  draw: (d) =>
    d.call(
      name,
      d.column("json"),
      ...d.pick(d.isDefinition && kind === "text" ? SCALAR_PATHS : PATHS),
    ),
});

/** Casts a value to text and back. A definition takes the text as it is, as the manual says. */
const roundTrip = (d, kind) => d.call("cast", d.call("cast", d.any(kind), "text"), kind);

/** The functions that compute a value of one row, with the kinds that they can return. */
export const SCALARS = {
  add: arithmetic("add"),
  subtract: arithmetic("subtract"),
  multiply: arithmetic("multiply"),
  divide: arithmetic("divide"),
  round: { kinds: NUMBERS, draw: (d, kind) => d.call("round", d.any(kind), d.pick([0, 1, 2, -1])) },
  dateAdd: move("dateAdd"),
  dateSubtract: move("dateSubtract"),
  localDate: {
    kinds: ["date"],
    draw: (d) => d.call("localDate", d.any(d.pick(DATED)), d.zone()),
    needsQuery: true,
  },
  daysBetween: {
    kinds: ["integer"],
    draw: (d) => d.call("daysBetween", d.any("date"), d.any("date")),
  },
  days: { kinds: ["interval"], draw: (d) => d.call("days", d.pick([0, 3, -40])) },
  greatest: choice("greatest"),
  least: choice("least"),
  jsonMerge: {
    kinds: ["json"],
    draw: (d) => d.call("jsonMerge", d.any("json"), d.column("json")),
    needsQuery: true,
  },
  dateTrunc: {
    kinds: DATED,
    draw: (d, kind) => d.call("dateTrunc", d.pick(UNITS), d.any(kind), d.zone()),
  },
  ...Object.fromEntries(["eq", "ne", "lt", "lte", "gt", "gte"].map((x) => [x, comparison(x)])),
  between: condition((d) => {
    const kind = d.kind();
    return d.call("between", d.any(kind), d.comparand(kind), d.comparand(kind));
  }),
  and: junction("and"),
  or: junction("or"),
  optionalOr: junction("optionalOr"),
  not: condition((d) => d.call("not", d.any("boolean"))),
  isNull: condition((d) => d.call("isNull", d.any(d.kind()))),
  isNotNull: condition((d) => d.call("isNotNull", d.any(d.kind()))),
  inArray: membership("inArray"),
  notInArray: membership("notInArray"),
  exists: existence("exists"),
  notExists: existence("notExists"),
  like: pattern("like"),
  ilike: pattern("ilike"),
  escapeLike: condition((d) => d.call("like", d.any("text"), d.call("escapeLike", "a%b"))),
  arrayContains: listTest("arrayContains"),
  arrayContained: listTest("arrayContained"),
  arrayOverlaps: listTest("arrayOverlaps"),
  lower: letterCase("lower"),
  upper: letterCase("upper"),
  jsonGet: jsonPart("jsonGet", "json"),
  jsonText: jsonPart("jsonText", "text"),
  jsonNumber: jsonPart("jsonNumber", "real"),
  jsonHas: jsonPart("jsonHas", "boolean"),
  jsonLength: jsonPart("jsonLength", "integer"),
  jsonContains: condition((d) =>
    d.call("jsonContains", d.any("json"), d.pick([{ n: 9 }, [1], { list: [2] }, 9, {}]))
  ),
  // Two databases have no moment in common, so it meets days that are long past.
  now: {
    ...condition((d) => {
      const past = d.call("dateSubtract", d.column(d.pick(DATED)), "P100Y");
      return d.call(d.pick(["lt", "gte"]), ...d.shuffled([past, d.call("now")]));
    }),
    needsQuery: true,
  },
  value: {
    kinds: KINDS,
    draw: (d, kind) => d.call("value", d.constant(kind), kind),
    isConstant: true,
  },
  coalesce: {
    kinds: KINDS,
    draw: (d, kind) =>
      d.call("coalesce", d.any(kind), d.chance(2) ? d.constant(kind) : d.any(kind)),
  },
  caseWhen: {
    kinds: KINDS,
    draw(d, kind) {
      const isPlain = kind !== "json" && !LISTS.includes(kind) && d.chance(2);
      const other = isPlain ? d.call("value", d.constant(kind)) : d.any(kind);
      const [first, second] = d.shuffled([other, d.any(kind)]);
      const branches = [[d.any("boolean"), first]];
      if (d.chance(3)) return d.call("caseWhen", [...branches, [d.any("boolean"), second]]);
      return d.call("caseWhen", branches, second);
    },
  },
  cast: {
    kinds: KINDS.filter((kind) => !LISTS.includes(kind)),
    draw(d, kind) {
      if (CASTS[kind] === undefined || (!d.isDefinition && d.chance(4))) {
        return d.isDefinition ? d.call("cast", d.any(kind), kind) : roundTrip(d, kind);
      }
      const isJson = NUMBERS.includes(kind) && !d.isConstant && d.chance(6);
      const from = isJson ? d.call("jsonGet", d.column("json"), "n") : d.any(d.pick(CASTS[kind]));
      return d.call("cast", from, kind);
    },
  },
};

const ORDERED = KINDS.filter((kind) => !["uuid", "blob", "json"].includes(kind));
const sameKind = (name, kinds, ...more) => ({
  kinds,
  draw: (d, kind) => d.call(name, d.any(kind), ...more),
});
const counter = (name) => ({ kinds: ["integer"], draw: (d) => d.call(name, d.any(d.kind())) });
const ranking = (name, kind, ...args) => ({ kinds: [kind], draw: (d) => d.call(name, ...args) });
const shift = (name) => ({
  kinds: KINDS,
  draw: (d, kind) => d.call(name, d.any(kind), 1, ...d.pick([[], [d.constant(kind)]])),
});

/** The aggregates, with the kinds that PostgreSQL has them for. */
export const AGGREGATES = {
  count: counter("count"),
  countDistinct: counter("countDistinct"),
  sum: sameKind("sum", [...NUMBERS, "interval"]),
  min: sameKind("min", ORDERED),
  max: sameKind("max", ORDERED),
  avg: {
    kinds: ["real", "numeric"],
    draw: (d, kind) => d.call("avg", d.any(d.pick(NUMBERS)), { exact: kind === "numeric" }),
  },
};

/** The functions that need a window. */
export const WINDOW_FUNCTIONS = {
  rowNumber: ranking("rowNumber", "integer"),
  rank: ranking("rank", "integer"),
  denseRank: ranking("denseRank", "integer"),
  percentRank: ranking("percentRank", "real"),
  cumeDist: ranking("cumeDist", "real"),
  ntile: ranking("ntile", "integer", 3),
  lag: shift("lag"),
  lead: shift("lead"),
  firstValue: sameKind("firstValue", KINDS),
  lastValue: sameKind("lastValue", KINDS),
  nthValue: sameKind("nthValue", KINDS, 2),
};

/** The functions that read a column or a query, which a default cannot. */
const READING = /^(?:json|array)|^(?:exists|notExists|now)$/;
const MAX_DEPTH = 3;

/** Draws the expressions of one case. */
export class Drawer {
  /** The names of the functions and of the columns that were drawn. */
  functions = new Set();
  columns = new Set();
  /** Gives a column by its name. */
  read;
  /** Makes a query of another table, unless the position can have none. */
  rows;
  /** Whether the expression is a part of a table's or a view's definition, and whether it reads no column. */
  isDefinition = false;
  isConstant = false;
  #random;
  #depth = 0;

  constructor(random, read) {
    this.#random = random;
    this.read = read;
  }

  pick(choices) {
    return choices[this.#random(choices.length)];
  }

  /** True once in so many times. */
  chance(times) {
    return this.#random(times) === 0;
  }

  shuffled([first, second]) {
    return this.chance(2) ? [first, second] : [second, first];
  }

  /** The kind of a random column, so that decimals and moments are the most frequent. */
  kind() {
    return this.pick(Object.values(COLUMNS)).kind;
  }

  zone() {
    return { timeZone: this.pick(ZONES) };
  }

  call(name, ...args) {
    this.functions.add(name);
    return new Drawn(orm[name](...unwrap(args)), `${name}(${args.map(codeOf).join(", ")})`);
  }

  /** Labels an expression that the caller has made. */
  labelled(sql, code) {
    return new Drawn(sql, code);
  }

  columnName(kind) {
    const name = this.pick(Object.keys(COLUMNS).filter((name) => COLUMNS[name].kind === kind));
    this.columns.add(name);
    return name;
  }

  column(kind) {
    if (this.isConstant) return SCALARS.value.draw(this, kind);
    const name = this.columnName(kind);
    return new Drawn(this.read(name), name);
  }

  constant(kind) {
    const columns = Object.values(COLUMNS).filter((column) => column.kind === kind);
    // A column of seconds cannot be compared with a fraction of one.
    const values = kind === "timestamp" ? COLUMNS.atSeconds.values : this.pick(columns).values;
    return this.pick(values);
  }

  /** A number that is not zero. */
  divisor(kind, dividendKind) {
    const name = { integer: "qty", real: "weight", numeric: this.pick(["price", "rate"]) }[kind];
    if (name !== undefined && !this.isConstant && this.chance(2)) {
      this.columns.add(name);
      return new Drawn(this.read(name), name);
    }
    const content = { integer: 7, bigint: 3n, real: 4, numeric: this.pick(["100", "1.19"]) }[kind];
    return kind === dividendKind ? content : this.call("value", content, kind);
  }

  comparand(kind) {
    if (this.chance(2)) return this.constant(kind);
    return this.any(DATED.includes(kind) && this.chance(3) ? this.pick(DATED) : kind);
  }

  /** A query of one field, whose conditions read the outer row. */
  subquery(kind) {
    const name = this.columnName(kind);
    const where = this.any("boolean");
    return new Drawn(this.rows(name, where.sql), `select(other.${name}).where(${where.code})`);
  }

  /** A call of one of these functions that returns the kind; `undefined` if none does. */
  among(functions, kind) {
    const names = Object.keys(functions).filter((name) => {
      const { kinds, needsQuery, isConstant } = functions[name];
      if (this.isConstant && READING.test(name)) return false;
      return kinds.includes(kind) && !(needsQuery && !this.rows) &&
        !(isConstant && this.#depth === 0);
    });
    if (names.length === 0) return undefined;

    this.#depth++;
    const drawn = functions[this.pick(names)].draw(this, kind);
    this.#depth--;
    return drawn;
  }

  /** Any expression of a kind. */
  any(kind) {
    const isLeaf = this.#depth >= MAX_DEPTH || this.#random(MAX_DEPTH + 1) <= this.#depth * 1.5;
    return isLeaf ? this.column(kind) : this.among(SCALARS, kind);
  }

  /** Arithmetic and conditions as SQL with bare names, as a column's own check has them. */
  bareNumber(depth = 0) {
    if (depth >= 2 || this.chance(3 - depth)) {
      if (depth > 0 && this.chance(3)) return this.pick(["0", "20", "1.055", "-0.5", "100"]);
      const name = this.pick(["price", "pct", "rate", "price", "qty"]);
      this.columns.add(name);
      return name;
    }
    const [left, right] = [this.bareNumber(depth + 1), this.bareNumber(depth + 1)];
    return this.pick([
      () => `${left} + ${right}`,
      () => `(${left} - ${right})`,
      () => `${left} * ${right}`,
      () => `${left} / ${this.pick(["100", "3", "1.19"])}`,
      () => `coalesce(${left}, ${right})`,
      () => `abs(${left})`,
      () => `round(${left} * 1.0, 1)`,
      () => `CASE WHEN ${this.bareCondition(2)} THEN ${left} ELSE ${right} END`,
    ])();
  }

  bareCondition(depth = 0) {
    const side = () => this.bareNumber(depth + 1);
    this.columns.add("amount");
    return this.pick([
      () => `${this.bareNumber(depth)} ${this.pick(["<", "<=", "=", "<>", ">=", ">"])} ${side()}`,
      () => `${this.pick(["amount", side()])} ${this.pick([">", ">=", "<"])} ${this.pick([0, 10])}`,
      () => `${side()} ${this.pick(["", "NOT "])}BETWEEN ${side()} AND ${side()}`,
      () => `${side()} IN (20, 9.99, 0)`,
      () => `${this.bareCondition(2)} ${this.pick(["AND", "OR"])} ${this.bareCondition(2)}`,
    ].slice(0, depth < 2 ? undefined : -1))();
  }
}
