// @ts-nocheck Columns and values are chosen at run time.
/** The columns that random expressions read: one or more of each type, with awkward values. */
import * as orm from "../models/mod.ts";

const dates = (...texts) => texts.map((text) => new Date(text));

/** Around changes of summer time in Berlin and New York, at the ends of months, and before 2000. */
const MOMENTS = dates(
  "2027-03-01T00:00:00Z",
  "2027-03-01T23:30:00.250Z",
  "2027-03-27T01:30:00Z",
  "2027-10-31T00:30:00Z",
  "2027-10-30T00:30:00.999Z",
  "2028-01-31T12:00:00Z",
  "1999-12-31T23:59:59.500Z",
  "2027-11-07T05:30:00Z",
);

const column = (type, args, kind, values) => ({ type, args, kind, values });
const list = (type, values) => ({ ...column(type, [], `${type}[]`, values), isArray: true });

/** `type` and `args` declare a column, and `kind` says where an expression may use it. */
export const COLUMNS = {
  qty: column("integer", [], "integer", [3, 1, -7, 10, 9, 100, 2]),
  stock: column("integer", [], "integer", [0, 20, 5, -1, 2, 0, 13, 9]),
  views: column("bigint", [], "bigint", [9n, 10n, -3n, 4_000_000_000n, 0n]),
  weight: column("real", [], "real", [2.5, 3.5, -0.5, 10, 9.25, 0.1, 1234.5678]),
  price: column("numeric", [12, 2], "numeric", [
    "10.1",
    "9.99",
    "100",
    "-0.5",
    "0.05",
    "20",
    "2.5",
  ]),
  pct: column("numeric", [5, 2], "numeric", ["0", "20", "100", "5.5", "99.99", "-12.25"]),
  rate: column("numeric", [19, 4], "numeric", ["1.055", "0.3333", "-2", "1000.0005", "9.99"]),
  amount: column("numeric", [], "numeric", [
    "9",
    "10.0",
    "10.00",
    "-1.005",
    "0.000001",
    "123456.5",
  ]),
  name: column("text", [], "text", ["Ada", "ada", "", "10", "9", "a%b", "it's", "B c"]),
  code: column("varchar", [40], "text", ["b", "A", "a_b", "Ada"]),
  size: column("enumeration", ["small", "large"], "text", ["small", "large"]),
  free: column("boolean", [], "boolean", [true, false, false]),
  at: column("timestamp", [], "timestamp", MOMENTS),
  seen: column("timestamp", [{ format: "datetime" }], "timestamp", MOMENTS.toReversed()),
  atMs: column("timestamp", [{ format: "milliseconds" }], "timestamp", MOMENTS.slice(1)),
  atSeconds: column(
    "timestamp",
    [{ format: "seconds" }],
    "timestamp",
    MOMENTS.map((moment) => new Date(moment - moment % 1_000)),
  ),
  exact: column("instant", [], "instant", [
    "2027-03-01T00:00:00Z",
    "2027-03-01T23:30:00.250500Z",
    "2027-10-31T01:30:00.000001Z",
    "1999-06-30T23:59:59.999500Z",
    "2027-03-13T07:30:00Z",
  ]),
  day: column("date", [], "date", ["2027-03-01", "2028-02-29", "2027-01-31", "1999-12-31"]),
  opens: column("time", [], "time", ["09:00:00", "10:00:00.5", "23:30:00.25", "00:00:00"]),
  span: column("interval", [], "interval", ["PT45M", "PT2H", "P1D", "P1M", "PT-1.5S", "P1Y2DT25H"]),
  key: column("uuid", [], "uuid", [
    "0a000000-0000-4000-8000-000000000001",
    "F0000000-0000-4000-8000-000000000002",
  ]),
  photo: column("blob", [], "blob", [Uint8Array.of(65), Uint8Array.of(0, 255), Uint8Array.of(9)]),
  data: column("json", [], "json", [
    { n: 10, s: "b", list: [1, 2], mixed: { bb: 1, c: [true, null] } },
    { s: "B", n: 9, list: [10], mixed: "text" },
    { n: -1.5, s: "10", list: [], mixed: 1e21 },
    { n: 2.5, list: [9, "a", [1]], mixed: [] },
    { n: 100, s: 'a "b"', mixed: null },
    { list: [2, 1], mixed: false },
    { n: 9, s: "", mixed: { c: [true, null], bb: 1 } },
  ]),
  tags: list("text", [["a", "b"], ["a"], [], ["a b", ""], ["b", "a"]]),
  counts: list("integer", [[9], [10], [9, 1], [], [-1]]),
  prices: list("numeric", [["1.0"], ["1.00", "2"], ["10"], ["9.5"]]),
  spans: list("interval", [["P1D"], ["PT24H", "PT1H"], ["PT45M"]]),
};

/** Declares a column of {@linkcode COLUMNS}. */
export function declare(name) {
  const { type, args, isArray } = COLUMNS[name];
  return isArray ? orm[type](...args).array() : orm[type](...args);
}

/** Declares an `id` and these columns. */
export function declareAll(names) {
  return {
    id: orm.integer().primaryKey(),
    ...Object.fromEntries(names.map((name) => [name, declare(name)])),
  };
}

const ROW_COUNT = 10;

/** The rows for these columns. Each column has its values in turn, and then a NULL. */
export function rowsOf(names) {
  return Array.from({ length: ROW_COUNT }, (_, index) => {
    const cells = names.map((name) => {
      const { values } = COLUMNS[name];
      return [name, values[index % (values.length + 1)] ?? null];
    });
    return { id: index + 1, ...Object.fromEntries(cells) };
  });
}
