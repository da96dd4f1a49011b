/** Random queries whose results, as sets of rows, do not depend on the plan. */
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { PostgresConnection, PostgresError } from "../../../orm/postgres/mod.ts";
import type { LocalSession } from "../local_session.ts";
import { Engine } from "../mod.ts";
import { PLANNER_METHODS, PLANNER_RULES } from "../state/planner_settings.ts";
import type { Backend } from "../session/backend.ts";
import { Prepared } from "../executor/prepared.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements } from "../syntax/statements.ts";
import { describeDifference } from "./suite.ts";

/** Every table and every generated relation has the columns `a` and `b` (integers) and `s` (text). */
const SCHEMA = `
CREATE TABLE t0 (a int, b int, s text);
CREATE TABLE t1 (a int PRIMARY KEY, b bigint, s text);
CREATE TABLE t2 (a smallint, b int, s varchar(5));
CREATE TABLE t3 (a int, b int, s text);
CREATE INDEX ON t2 (a, b); CREATE INDEX ON t2 (s DESC); CREATE INDEX ON t3 (b) WHERE a > 1;
INSERT INTO t1 SELECT n, nullif(n * 3 % 4, 2), nullif(chr(97 + n % 3), 'c') FROM generate_series(0, 5) n;
INSERT INTO t2 SELECT nullif(n % 4, 3), nullif(n * n % 5, 0), repeat('a', n % 3) FROM generate_series(1, 9) n;
INSERT INTO t3 VALUES (1, 1, 'a'), (1, 1, 'a'), (NULL, NULL, NULL), (2, -1, 'B');
`;

/** The methods that are turned off, one entry for each query. */
const IN_TURN = [...PLANNER_METHODS.map((name) => [name]), ["hashjoin", "nestloop"]];
const BATCH_QUERIES = 60;

/** The aliases in scope. */
type Names = readonly string[];

class QueryGenerator {
  readonly #below: (bound: number) => number;
  #aliases = 0;
  /** How many more subqueries there may be. */
  #budget: number;

  constructor(seed: number) {
    this.#below = randomIntegers(seed);
    this.#budget = seed % 50 === 0 ? 4 : seed % 5 === 0 ? 2 : 1;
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
            "NOT EXISTS (SELECT FROM t$n y WHERE y.a = $c AND y.b $o $n)",
            "$c IN (SELECT y.b FROM t$n y)",
            "$c $o $n + $n",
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
    // PostgreSQL 15 does not sort by a key that WHERE fixes, although a grouping set makes it NULL.
    const sorted = /ROLLUP|CUBE/.test(select) ? `SELECT * FROM (${select} OFFSET 0) g` : select;
    return this.#expand(
      outer,
      1,
      select,
      select,
      select,
      `${select} ${operator} $q`,
      `${sorted} ORDER BY 1 $d, 2 $d, 3 LIMIT 1 + $n OFFSET $n / 2`,
      `WITH w AS (${select}) SELECT v.a, w.b, w.s FROM w LEFT JOIN w v ON v.a = w.b`,
    );
  }
}

function summary(types: number[], rows: readonly (readonly unknown[])[]): string[] {
  return [types.join(), ...rows.map((row) => row.map(String).join("|")).sort()];
}

/** The types of the columns and the sorted rows, unless PostgreSQL refuses the query. */
async function expectation(
  reference: PostgresConnection,
  sql: string,
): Promise<string[] | undefined> {
  try {
    const { fields, rows } = (await reference.script(sql, { asArray: true }))[0]!;
    return summary(fields.map(({ type }) => type), rows as unknown as unknown[][]);
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
  }
}

/** A session with some switches off, which notes the settings that a query reads. */
class Variant {
  readonly consulted = new Set<string>();
  readonly #backend: Backend;

  constructor(engine: Engine, readonly off: string[]) {
    const { settings } = this.#backend = (engine.session() as LocalSession).backend;
    for (const name of off) settings.set(`enable_${name}`, "off", false);
    this.#backend.setting = (name) => {
      this.consulted.add(name);
      return settings.get(name);
    };
  }

  async outcome(statement: Statement): Promise<string[]> {
    this.consulted.clear();
    try {
      const { fields, rows } = await this.#backend.execute(
        new Prepared(this.#backend, statement).execute(),
      );
      return summary(fields!.map(({ type }) => type.oid), rows);
    } catch (error) {
      return [String(error)];
    }
  }
}

/**
 * Yields the differences of each query that the empty database at `url` accepts, from a seed on. A query
 * runs with the defaults and with each rule off, except where the planner never read the rule's switch:
 * that would be the same run again.
 */
export async function* compareRandomQueries(url: string, firstSeed = 1): AsyncIterable<string[]> {
  await using engine = await Engine.open();
  await using reference = await PostgresConnection.connect(url);
  await Promise.all([engine.query(SCHEMA), reference.script(`${SCHEMA}; SET jit = off`)]);
  const usual = new Variant(engine, []);
  const rules = PLANNER_RULES.map((name) => new Variant(engine, [name]));
  const methods = IN_TURN.map((off) => new Variant(engine, off));
  for (let seed = firstSeed;;) {
    const batch = Array.from(
      { length: BATCH_QUERIES },
      (_, i) => new QueryGenerator(seed + i).query(),
    );
    for (
      const [i, expected] of (await Promise.all(batch.map((sql) => expectation(reference, sql))))
        .entries()
    ) {
      const [statement] = parseStatements(batch[i]!);
      const differences = [];
      for (const variant of expected ? [usual, ...rules, methods[seed % methods.length]!] : []) {
        if (
          variant !== usual && !variant.off.some((name) => usual.consulted.has(`enable_${name}`))
        ) continue;
        const actual = await variant.outcome(statement!);
        if (actual.join() === expected!.join()) continue;
        differences.push(
          `seed ${seed} without [${variant.off}]: ${batch[i]}\n${
            describeDifference(expected!, actual)
          }`,
        );
      }
      seed++;
      if (expected) yield differences;
    }
  }
}
