/** Random queries whose results, as sets of rows, do not depend on the plan. */
import { PostgresConnection, PostgresError } from "../../postgres/mod.ts";
import { numbers } from "../../testdata/sample_data.ts";
import { PLANNER_SWITCHES } from "../planner/settings.ts";
import { describeDifference, type FileResult } from "./suite.ts";

/** Every table and every generated relation has the columns `a` and `b` (integers) and `s` (text). */
export const SCHEMA = `
CREATE TABLE t0 (a int, b int, s text);
CREATE TABLE t1 (a int PRIMARY KEY, b bigint, s text);
CREATE TABLE t2 (a smallint, b int, s varchar(5));
CREATE TABLE t3 (a int, b int, s text);
CREATE INDEX ON t2 (a, b); CREATE INDEX ON t2 (s DESC); CREATE INDEX ON t3 (b) WHERE a > 1;
INSERT INTO t1 SELECT n, nullif(n * 3 % 4, 2), nullif(chr(97 + n % 3), 'c') FROM generate_series(0, 5) n;
INSERT INTO t2 SELECT nullif(n % 4, 3), nullif(n * n % 5, 0), repeat('a', n % 3) FROM generate_series(1, 9) n;
INSERT INTO t3 VALUES (1, 1, 'a'), (1, 1, 'a'), (NULL, NULL, NULL), (2, -1, 'B');
ANALYZE`;

/** The defaults, each rule or method off, and what forces merge joins. */
const PLANNER_SETTINGS = [[], ...PLANNER_SWITCHES.map((name) => [name]), ["hashjoin", "nestloop"]]
  .map((names) => names.map((name) => `SET LOCAL enable_${name} = off;`).join(""));

/** The aliases in scope. */
type Names = readonly string[];

export class QueryGenerator {
  readonly #below: (bound: number) => number;
  #aliases = 0;
  /** How many more subqueries there may be. */
  #budget = 4;

  constructor(seed: number) {
    this.#below = numbers(seed);
  }

  #pick(...choices: string[]): string {
    return choices[this.#below(choices.length)]!;
  }

  /** Expands one of the templates, in which `$x` stands for a random part of the kind `x`. */
  #expand(names: Names, depth: number, ...templates: string[]): string {
    const allowed = templates.filter((template) =>
      (this.#budget > 0 || !template.includes("$q")) && (depth > 0 || !/\$[itpq]/.test(template))
    );
    return this.#pick(...allowed).replace(
      /\$(\w)/g,
      (_, kind) => this.#part(kind, names, depth - 1),
    );
  }

  #part(kind: string, names: Names, depth: number): string {
    const expand = (...templates: string[]) => this.#expand(names, depth, ...templates);
    switch (kind) {
      case "r":
        return this.#pick(...names);
      case "c":
        return expand("$r.a", "$r.b");
      case "n":
        return String(this.#below(4));
      case "o":
        return this.#pick("=", "=", "<>", "<", "<=", ">", ">=");
      case "d":
        return this.#pick("", "DESC", "NULLS FIRST");
      case "q":
        return `(${this.query(names)})`;
      case "i":
        return expand(
          "$c",
          "$c",
          "$c",
          "$n",
          "($i + $i)",
          "($i % 3)",
          "coalesce($i, $i)",
          "nullif($i, $i)",
          "greatest($i, $i)",
          "length($t)",
          "CASE WHEN $p THEN $i ELSE $i END",
          "(SELECT max(a) FROM $q z)",
          "(SELECT count(*) FROM t2 y WHERE y.a = $c)",
        );
      case "t":
        return expand("$r.s", "$r.s", "'a'::text", "lower($t)", "($t || $t)", "coalesce($t, 'b')");
      default:
        return `(${
          expand(
            "$c = $c",
            "$c $o $n",
            "$i $o $i",
            "$t $o $t",
            "$c IS NULL",
            "$i IS DISTINCT FROM $i",
            "$c IN ($n, $n, NULL)",
            "$c NOT IN ($n, $c)",
            "$c BETWEEN $n AND $c",
            "$t LIKE 'a%'",
            "($c, $c) $o ($n, $c)",
            "$p AND $p",
            "$p AND $p",
            "$p OR $p",
            "NOT $p",
            "$p IS NOT TRUE",
            "EXISTS $q",
            "$i $o ANY (SELECT a FROM $q z)",
            "$i $o ALL (SELECT b FROM $q z)",
            "($c, $r.s) NOT IN (SELECT a, s FROM $q z)",
          )
        })`;
    }
  }

  #from(outer: Names): { sql: string; own: Names } {
    const own: string[] = [];
    let sql = "";
    do {
      const alias = `r${this.#aliases++}`;
      const join = this.#pick("JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN");
      const visible = /^[RF]/.test(join) ? outer : [...outer, ...own];
      const item = `${this.#expand(visible, 1, "t$n", "t1", "t2", "t3", "LATERAL $q")} ${alias}`;
      // PostgreSQL runs a full join only on an equality.
      const equality = own.length > 0 &&
        `${this.#part("c", own, 0)} = ${this.#part("c", [alias], 0)}`;
      own.push(alias);
      sql += equality
        ? ` ${join} ${item} ON ${
          this.#expand(
            [...outer, ...own],
            2,
            equality,
            `${equality} AND $p`,
            join[0] === "F" ? equality : "$p",
          )
        }`
        : item;
    } while (own.length < 3 && this.#below(5) < 2);
    return { sql, own };
  }

  #select(outer: Names): string {
    const { sql, own } = this.#from(outer);
    const all = [...outer, ...own, ...own];
    const from = `FROM ${sql} ${this.#expand(all, 3, "", "WHERE $p", "WHERE $p")}`;
    const local = (...templates: string[]) => this.#expand(own, 1, ...templates);
    const aggregate = () =>
      local("count(*)", "count($c)", "sum($c::int)", "min($i)", "max($c) FILTER (WHERE $p)");
    const [key, label] = [local("$c"), local("$r.s")];
    switch (this.#below(7)) {
      case 0:
        return `SELECT ${aggregate()} a, ${local("count(DISTINCT $c)")} b, max(${label}) s ${from}`;
      case 1:
        return `SELECT ${key} a, ${aggregate()} b, ${label} s ${from} GROUP BY ${
          local("", "", "ROLLUP", "CUBE")
        } (${key}, ${label}) ${local("", `HAVING ${aggregate()} $o $n`, `HAVING ${key} $o $n`)}`;
      case 2: {
        const frame = local(
          "",
          "RANGE BETWEEN $n PRECEDING AND $n FOLLOWING",
          "GROUPS $n PRECEDING EXCLUDE TIES",
        );
        return `SELECT ${key} a, ${local("rank()", aggregate())} OVER (${
          local("ORDER BY $c $d", "PARTITION BY $c ORDER BY $c $d")
        } ${frame}) b, ${label} s ${from}`;
      }
      default:
        return `SELECT ${local("", "", "DISTINCT")} ${
          this.#expand(all, 2, "$i a, $i b, $t s")
        } ${from}`;
    }
  }

  query(outer: Names = []): string {
    this.#budget--;
    const select = this.#select(outer);
    const operator = `${this.#pick("UNION", "INTERSECT", "EXCEPT")} ${this.#pick("", "ALL")}`;
    return this.#expand(
      outer,
      1,
      select,
      select,
      select,
      `${select} ${operator} $q`,
      `${select} ORDER BY 1 $d, 2 $d, 3 LIMIT 1 + $n OFFSET $n / 2`,
      `WITH w AS (${select}) SELECT v.a, w.b, w.s FROM w LEFT JOIN w v ON v.a = w.b`,
    );
  }
}

/** The types of the columns and the sorted rows, or the error. */
async function outcome(connection: PostgresConnection, sql: string): Promise<string[]> {
  try {
    const { fields, rows } = (await connection.script(sql, { asArray: true, integers: "number" }))
      .at(-1)!;
    return [
      fields.map(({ type }) => type).join(),
      ...rows.map((row) => JSON.stringify(row)).sort(),
    ];
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    return [`error: ${error.message}`];
  }
}

/**
 * Runs the queries of `count` seeds on two empty databases, the first under each planner setting.
 * Those that the reference refuses to plan are not counted.
 */
export async function compareRandomQueries(
  url: string,
  referenceUrl: string,
  count: number,
): Promise<FileResult> {
  await using ours = await PostgresConnection.connect(url);
  await using reference = await PostgresConnection.connect(referenceUrl);
  await Promise.all([ours.script(SCHEMA), reference.script(`${SCHEMA}; SET jit = off`)]);
  const failures: string[] = [];
  let total = 0;
  for (let seed = 1; seed <= count; seed++) {
    const sql = new QueryGenerator(seed).query();
    const [expected, ...actual] = await Promise.all([
      outcome(reference, sql),
      ...PLANNER_SETTINGS.map((setting) => outcome(ours, setting + sql)),
    ]);
    if (expected[0]!.startsWith("error")) continue;
    total++;
    const wrong = actual.findIndex((lines) => lines.join() !== expected.join());
    if (wrong >= 0) {
      failures.push(
        `seed ${seed}: ${PLANNER_SETTINGS[wrong]}${sql}\n${
          describeDifference(expected, actual[wrong]!)
        }`,
      );
    }
  }
  return { name: "random", total, failures };
}
