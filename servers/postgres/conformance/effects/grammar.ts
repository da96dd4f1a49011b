/**
 * The places where a function can be called, from the synopses of SELECT, INSERT, UPDATE, DELETE
 * and MERGE and the chapter "Value Expressions" of PostgreSQL's manual.
 *
 * `{int x y}` is a part of the kind `int`, which also sees the columns of the aliases `@x` and `@y`.
 * Every relation has the integer columns `a` and `b`.
 */
import { TARGETS } from "./schema.ts";

/** The forms of one kind of part. The `simple` ones end the nesting. */
export interface Forms {
  simple: string[];
  nested?: string[];
}

const INTEGERS = [
  "{function}({site}, {int})",
  "({int} + {int})",
  "({int} + 0 * nextval('counter')::int)",
  "CASE WHEN {bool} THEN {int} ELSE {int} END",
  "CASE {int} WHEN 1 THEN {int} WHEN {int} THEN 0 END",
  "coalesce({int}, {int})",
  "nullif({int}, {int})",
  "greatest({int}, {int})",
  "(ARRAY[{int}, {int}])[{int}]",
  "(pair({site}, {int})).a",
  "({int})::checked::int",
  `(({int})::text COLLATE "C")::int`,
  "(SELECT {int})",
  "(SELECT {int x} FROM {from} @x WHERE {bool x} LIMIT 1)",
  "(SELECT sum(@x.a)::int FROM ({query}) @x)",
  "cardinality(ARRAY(SELECT {int x} FROM {from} @x))",
];

const CONDITIONS = [
  "{int} = {int}",
  "{int} < {int}",
  "({bool} AND {bool})",
  "({bool} OR {bool})",
  "NOT ({bool})",
  "{int} IS NULL",
  "{int} IS DISTINCT FROM {int}",
  "{int} BETWEEN {int} AND {int}",
  "{int} IN ({int}, {int})",
  "{int} = ANY (ARRAY[{int}, {int}])",
  "({int}, {int}) {comparison} ({int}, {int})",
  "EXISTS ({query})",
  "NOT EXISTS ({query})",
  "{int} IN (SELECT {int x} FROM {from} @x)",
  "{int} NOT IN (SELECT {int x} FROM {from} @x)",
  "{int} >= ALL (SELECT {int x} FROM {from} @x)",
  "({int}, {int}) IN ({query})",
];

/** Tests of one row, with each form of expression that has a cost of its own in PostgreSQL. */
const GUARDS = [
  "{row}.b = {constant}",
  "{row}.b {comparison} {constant}",
  "{row}.b + {constant} = 3",
  "{row}.b::bigint = {constant}",
  "{row}.b::text = '2'",
  "{row}.b::numeric > 1.5",
  "{row}.b IN (2, 3)",
  "{row}.b IN (2, 3, 4, 5, 6, 7, 8, 9, 10, 11)",
  "{row}.b BETWEEN 2 AND {constant}",
  "coalesce({row}.b, 0) > 1",
  "CASE {row}.b WHEN 2 THEN true ELSE false END",
  "{row}.tag = 'number'",
  "{row}.tag LIKE 'n%'",
  "upper({row}.tag) = 'NUMBER'",
  "{row}.flag",
  "{row}.flag = true",
  "{row}.flag IS NOT FALSE",
  "NOT ({row}.flag <> true)",
  "({row}.flag OR {row}.b = 3)",
  "{helper}({row}.word)",
  "owns({row}.b)",
  "owns_strictly({row}.b)",
];

/** Tests that lock, write or fail for the rows that they see. */
const GUARDED = [
  "pg_try_advisory_lock({row}.a)",
  "pg_try_advisory_lock({row}.big)",
  "pg_try_advisory_lock({site}, {row}.a)",
  "locks({row}.a)",
  "sends({site}, {row}.a)",
  "sends_cheaply({site}, {row}.a)",
  "{function}({site}, {row}.a) > 0",
  "{row}.word::int > 0",
  "{row}.word::int = {constant}",
  "as_number({row}.word) > 0",
  "6 / ({row}.b - 1) > 0",
];

/** Statements whose conditions guard each other. */
const FILTERS = [
  "SELECT @x.a FROM {mixed} @x WHERE {tests x}",
  "SELECT @x.a FROM {mixed} @x WHERE {tests x} LIMIT 1",
  "SELECT @x.a FROM mixed @x WHERE {tests x} LIMIT 1 FOR UPDATE SKIP LOCKED",
  "SELECT count(*) FROM (SELECT * FROM mixed @y WHERE {guard y}) @x WHERE {tests x}",
  "WITH @w AS (SELECT * FROM mixed @y WHERE {guard y}) SELECT @x.a FROM @w @x WHERE {tests x}",
  "SELECT @x.a FROM mixed @x LEFT JOIN keyed @y ON @y.a = @x.b WHERE {tests x} AND @y.b IS NULL",
  "DELETE FROM {mixed} @x WHERE {tests x}",
  "UPDATE {mixed} @x SET big = 0 WHERE {tests x}",
  "SELECT (SELECT count(*) FROM mixed @x WHERE @x.a = @y.a AND {tests x}) FROM keyed @y",
];

/** PostgreSQL plans these full joins only because it knows that `$1` is 1. */
const FULL_JOINS = [
  "ON $1 IS NULL OR @x.a = @y.a",
  "ON $1 = 1 OR @x.a < @y.a",
  "ON CASE WHEN $1 > 0 THEN @x.a = @y.a ELSE @x.a < @y.a END",
  "ON @x.a < @y.a + nullif($1, 1)",
  "ON @x.a < @y.a WHERE $1 = 0",
  "ON @x.a < @y.a WHERE $1 = 0 OR @x.b > 0",
  "ON @x.a < @y.a WHERE 1 = 0",
];

const FUNCTION_ITEMS = [
  "{set}({site}, {int}) WITH ORDINALITY",
  "{function}({site}, {int}) WITH ORDINALITY",
  "pair({site}, {int})",
  "ROWS FROM ({set}({site}, {int}), {function}({site}, {int}))",
  "unnest(ARRAY[{int}, 2], ARRAY[{int}])",
];

const QUERIES = [
  "SELECT {list}",
  "SELECT {list} WHERE {bool}",
  "SELECT * FROM (VALUES ({int}, {int}), ({int}, 2)) @x (a, b)",
  "SELECT {list x} FROM {from} @x",
  "SELECT {list x} FROM {from} @x WHERE {bool x}",
  "SELECT {list x} FROM {from} @x WHERE {bool x} AND {bool x}",
  "SELECT (pair({site}, {int x})).* FROM {from} @x",
  "SELECT {set}({site}, {int x}) a, {int x} b FROM {from} @x",
  "SELECT {set}({site}, {int x}) a, {int x} b FROM {from} @x ORDER BY @x.a, @x.b {limit}",
  "SELECT {list x} FROM plain @x TABLESAMPLE BERNOULLI ({function}({site}, 100))",
  "SELECT {list x} FROM {call} @x (a, b) WHERE {bool x}",
  "SELECT {list x y} FROM {from} @x, {call x} @y (a, b)",
  "SELECT {list x z} FROM {from} @x, {call x} @y (a, b), {call x} @z (a, b) WHERE @y.b = @z.b",
  "SELECT {list x y} FROM {from} @x LEFT JOIN {call x} @y (a, b) ON {bool x y}",
  "SELECT {list x y} FROM {from} @x, LATERAL ({query x}) @y",
  "SELECT {list x y} FROM {from} @x, {from} @y WHERE {bool x y}",
  "SELECT {list x y} FROM {from} @x {join} {from} @y USING (a)",
  "SELECT {list x y} FROM {from} @x {join} {from} @y ON @x.a = @y.a AND {bool x y}",
  "SELECT {list x y} FROM {from} @x {join} {from} @y ON @x.a = @y.a WHERE {bool x y}",
  "SELECT {list x} FROM {from} @x {limit}",
  "SELECT {list x} FROM {from} @x ORDER BY 1, 2",
  "SELECT {list x} FROM {from} @x ORDER BY @x.a + {int x}, @x.a, @x.b {limit}",
  "SELECT {list x} FROM {from} @x ORDER BY @x.a FETCH FIRST 2 ROWS WITH TIES",
  "SELECT {list x} FROM plain @x WHERE {bool x} {limit} FOR UPDATE",
  "SELECT DISTINCT {list x} FROM {from} @x",
  "SELECT DISTINCT ON (@x.a) {list x} FROM {from} @x ORDER BY @x.a, @x.b",
  "SELECT {aggregate x}::int a, {int} b FROM {from} @x",
  "SELECT {int x} a, {aggregate x}::int b FROM {from} @x GROUP BY 1",
  "SELECT {list x} FROM {from} @x GROUP BY @x.a, @x.b HAVING {bool x}",
  "SELECT @x.a + {int x} a, {aggregate x}::int b FROM {from} @x GROUP BY ROLLUP (1)",
  "SELECT {int x} a, {window x} OVER (ORDER BY @x.a, @x.b {frame})::int b FROM {from} @x",
  "SELECT {int x} a, rank() OVER (PARTITION BY {int x} ORDER BY {int x})::int b FROM {from} @x",
  "({query}) {combination} ({query})",
  "WITH @w AS {storage} ({query}) SELECT {list x} FROM @w @x WHERE {bool x}",
  "WITH @w AS {storage} ({query}) SELECT {list x y} FROM @w @x, @w @y",
  "WITH @w AS {storage} ({query}) SELECT {list x} FROM @w @x {limit}",
  "WITH @w AS ({query}) SELECT {list}",
  "WITH RECURSIVE @w AS (SELECT 1 a, {int} b UNION ALL " +
  "SELECT @x.a + 1, {int x} FROM @w @x WHERE @x.a < 3) TABLE @w",
];

const CHANGES = [
  "INSERT INTO {target} AS t (a, b) VALUES (7, {int}), (8, DEFAULT)",
  "INSERT INTO {target} AS t (b) SELECT {int x} FROM {from} @x",
  "INSERT INTO {target} AS t (a, b) ({query}) ON CONFLICT DO NOTHING",
  "INSERT INTO {target} AS t (a, b) VALUES (1, {int}), (7, {int}) " +
  "ON CONFLICT (a) DO UPDATE SET b = excluded.b + {int t} WHERE {bool t}",
  "UPDATE {target} t SET b = {int t} WHERE {bool t}",
  "UPDATE {target} t SET b = DEFAULT WHERE {bool t}",
  "UPDATE {target} t SET (a, b) = (SELECT t.a, {int t})",
  "UPDATE {target} t SET b = {int t} FROM {from} @x WHERE t.a = @x.a AND {bool t x}",
  "DELETE FROM {target} t WHERE {bool t}",
  "DELETE FROM {target} t USING {from} @x WHERE t.a = @x.a AND {bool t x}",
];

/** Statements whose rows show in which order they drew from a sequence. */
const NUMBERED = [
  "SELECT {next}, {int x}, {next} FROM plain @x WHERE {bool x}",
  "SELECT @x.a, {next} FROM plain @x ORDER BY @x.a DESC {limit}",
  "SELECT {next}, {set}({site}, {int x}) FROM plain @x",
  "SELECT {set}({site}, {int x}), {next} FROM plain @x",
  "SELECT @x.a, (SELECT n FROM nextval('counter') n WHERE {bool x}) FROM plain @x",
  "SELECT @x.a, sum({next}) OVER (ORDER BY @x.a {frame}) FROM plain @x",
  "INSERT INTO {target} AS t (b, a) VALUES ({next}, 10 + {next})",
  "UPDATE {target} t SET b = {next}, a = 10 + nextval('counter') WHERE {bool t} RETURNING {next}",
];

const MERGE_SOURCE = "(SELECT a, max(b) b FROM {from} @y GROUP BY a) @x";

const STATEMENTS = [
  ...Array.from({ length: 11 }, () => "{query}"),
  ...Array.from({ length: 8 }, () => "{filter}"),
  "{fullJoin}",
  "{numbered}",
  "{change}",
  "{change}",
  "{change} RETURNING {list t}",
  "WITH @w AS ({change} RETURNING {list t}) SELECT {list x} FROM @w @x {limit}",
  `MERGE INTO {target} t USING ${MERGE_SOURCE} ON t.a = @x.a ` +
  "WHEN MATCHED AND {bool t x} THEN UPDATE SET b = {int t x} WHEN MATCHED THEN DELETE " +
  "WHEN NOT MATCHED AND {bool x} THEN INSERT (b) VALUES ({int x})",
  "MERGE INTO {target} t USING keyed @x ON t.a = @x.a AND {bool t x} " +
  "WHEN MATCHED THEN UPDATE SET b = {int t x} WHEN NOT MATCHED THEN DO NOTHING",
  // Without ORDER BY, any row may come first, so this one shows only how many it has read.
  "DECLARE c {cursor} FOR {query}; MOVE 1 IN c; MOVE 1 IN c",
  "PREPARE p (int) AS SELECT $1, $1, * FROM ({query}) @x; EXECUTE p ({function}({site}, 1)); " +
  "EXECUTE p (2)",
];

/** The generator itself supplies the kinds `site`, `value`, `column` and `row`. */
export const GRAMMAR: Record<string, Forms> = {
  statement: { simple: [], nested: STATEMENTS },
  filter: { simple: FILTERS },
  tests: {
    simple: [
      "{guard} AND {guarded}",
      "{guard} AND {guarded}",
      "{guarded} AND {guard}",
      "{guarded} AND {guarded}",
      "{guard} AND {guard} AND {guarded}",
      "{guard} AND {guarded} AND {guarded}",
    ],
  },
  guard: { simple: GUARDS },
  guarded: { simple: GUARDED },
  constant: { simple: ["2", "uid()", "uid_undeclared()", "uid_fixed()", "(SELECT uid())"] },
  helper: { simple: ["is_number", "is_number_undeclared", "is_number_plpgsql"] },
  mixed: { simple: ["mixed", "mixed", "mixed", "mixed_owned", "mixed_secured"] },
  fullJoin: {
    simple: FULL_JOINS.map((clauses) =>
      `PREPARE p (int) AS SELECT {list x y} FROM plain @x FULL JOIN keyed @y ${clauses}; EXECUTE p (1)`
    ),
  },
  numbered: { simple: NUMBERED },
  next: {
    simple: [
      "nextval('counter')",
      "(SELECT nextval('counter'))",
      "{function}({site}, nextval('counter')::int)",
    ],
  },
  change: { simple: CHANGES, nested: CHANGES },
  query: { simple: ["SELECT {list x} FROM {from} @x WHERE {bool x}"], nested: QUERIES },
  list: { simple: ["{int} a, {int} b"] },
  int: { simple: ["{value}", "{function}({site}, {value})"], nested: INTEGERS },
  bool: { simple: ["{int} {comparison} 2"], nested: CONDITIONS },
  from: {
    simple: ["plain", "plain", "keyed", "{relation}"],
    nested: ["({query})"],
  },
  relation: { simple: ["vacant", "computed", "filtered", "barred", "secured"] },
  call: { simple: FUNCTION_ITEMS },
  aggregate: {
    simple: [
      "max({column} + {int})",
      "count(DISTINCT {column} + {int})",
      "sum({column} + {int}) FILTER (WHERE {bool})",
      "cardinality(array_agg({column} + {int} ORDER BY {int}))",
      "percentile_disc({function}({site}, 1)) WITHIN GROUP (ORDER BY {column} + {int})",
    ],
  },
  window: {
    simple: [
      "sum({int})",
      "max({int}) FILTER (WHERE {bool})",
      "lag({int}, {int}, {int})",
      "first_value({int})",
      "nth_value({int}, {function}({site}, 2))",
      "ntile({function}({site}, 2))",
    ],
  },
  frame: {
    simple: [
      "",
      "ROWS {function}({site}, 1) PRECEDING",
      "ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
    ],
  },
  limit: {
    simple: [
      "LIMIT 0",
      "LIMIT 1",
      "LIMIT 2 OFFSET 1",
      "LIMIT {function}({site}, 2)",
      "OFFSET {function}({site}, 1)",
    ],
  },
  function: {
    simple: [
      "noisy",
      "noisy",
      "noisy_strict",
      "noisy_sql",
      "writes",
      "writes_sql",
      "notifies",
      "{stable}",
    ],
  },
  stable: { simple: ["steady", "steady_sql"] },
  set: { simple: ["noisy_set", "noisy_sql_set", "steady_set", "writes_set"] },
  target: { simple: Object.keys(TARGETS) },
  comparison: { simple: ["=", "<=", ">=", "<>"] },
  join: { simple: ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"] },
  combination: { simple: ["UNION", "UNION ALL", "INTERSECT", "EXCEPT ALL"] },
  storage: { simple: ["", "MATERIALIZED", "NOT MATERIALIZED"] },
  cursor: { simple: ["CURSOR", "NO SCROLL CURSOR", "NO SCROLL CURSOR WITH HOLD"] },
};
