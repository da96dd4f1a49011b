/**
 * Random scripts about one type, whose results do not depend on the plan. Tables hold look-alike values, and
 * queries alternate with writes, stored definitions, changes of settings and restarts.
 */
import { randomIntegers } from "../../../_internal/testing/random.ts";

/** The step at which the engine opens its folder again, and PostgreSQL gets a new session. */
export const RESTART = "-- restart";

const STEPS = 200;

const TYPES = Deno.readTextFileSync(new URL("lists/families.txt", import.meta.url))
  .split("\n").filter((line) => /^[^#]/.test(line)).map((line) => {
    const [name, ...families] = line.split(" :: ");
    return { name: name!, families: families.map((family) => family.split(" | ")) };
  });

/**
 * In a template, `$x` stands for a random part of the kind `x`: one of these, a literal `$l`, a literal with its
 * type `$k`, an id `$i`, a number that is unique to the statement `$u`, or that of an earlier definition `$e`.
 */
const PARTS: Record<string, string[]> = {
  t: ["a", "b"],
  c: ["v", "v", "w"],
  n: ["0", "1", "2", "3"],
  o: ["=", "=", "<>", "<", "<=", ">", ">="],
  d: ["", "DESC", "NULLS FIRST", "DESC NULLS LAST"],
  j: ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"],
  s: ["UNION", "INTERSECT", "EXCEPT", "INTERSECT ALL", "EXCEPT ALL"],
  b: ["on", "off"],
  // A condition on one row that any definition may hold.
  q: ["$c $o $k", "$c $o $k", "$c IN ($k, $k)", "$c IS DISTINCT FROM $k", "$c BETWEEN $k AND $k"],
  p: [
    "$q",
    "$q",
    "v $o w",
    "$c IS NULL",
    "$c NOT IN ($k, $k)",
    "(v, n) $o ($k, $n)",
    "(n = $n AND $q)",
    "(v = $k OR w = $k)",
    "($q OR id = $i OR n = $n)",
    "(v IS NULL OR (n = $n AND $q))",
    "NOT ($q)",
    "coalesce(v, w) $o $k",
    "greatest(v, w) $o least(w, $k)",
    "nullif(v, $k) IS NULL",
    "CASE v WHEN $k THEN true WHEN w THEN n > 1 END",
  ],
};

const QUERIES = [
  "SELECT id FROM $t WHERE $p",
  "SELECT id FROM $t WHERE $p AND $p",
  "SELECT count(*), sum(id) FROM $t WHERE $p OR $p",
  "SELECT id, concat(v), concat(w) FROM $t WHERE id <= $i",
  "SELECT id, to_jsonb(v)::text, ROW(v, n)::text, ARRAY[w]::text FROM $t WHERE id = $i",
  "SELECT array_agg(id ORDER BY $c $d, id)::text FROM $t WHERE $p",
  "SELECT id FROM $t ORDER BY $c $d, id LIMIT 1 + $n OFFSET $n",
  "SELECT count(*) FROM (SELECT FROM $t WHERE $p ORDER BY v $d FETCH FIRST 2 ROWS WITH TIES) s",
  "SELECT min(id), count(*) FROM $t WHERE $p GROUP BY $c",
  "SELECT min(id), count(*) FROM $t GROUP BY ROLLUP (v, w)",
  "SELECT count(DISTINCT v), count(DISTINCT (w, n)) FROM $t",
  "SELECT DISTINCT ON (v) id FROM $t ORDER BY v $d, id",
  "SELECT id, rank() OVER (ORDER BY v $d), count(*) OVER (PARTITION BY w) FROM $t WHERE id < 60",
  "SELECT count(*) FROM (SELECT $c FROM a WHERE $p $s SELECT $c FROM b) s",
  "SELECT count(*), sum(a.id), sum(b.id) FROM a $j b ON a.$c = b.$c",
  "SELECT count(*), sum(a.id * b.id) FROM a JOIN b ON a.$c $o b.$c AND a.n = b.n AND b.id < 9",
  "SELECT count(*) FROM b JOIN a ON (a.v = b.v OR a.id = b.id) WHERE b.id < 5",
  "SELECT count(*), sum(id) FROM a WHERE $c IN (SELECT $c FROM b WHERE $p)",
  "SELECT count(*), sum(id) FROM a WHERE $c NOT IN (SELECT $c FROM b WHERE $p)",
  "SELECT count(*), sum(id) FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.$c = a.$c AND n = $n)",
  "SELECT id, (SELECT count(*) FROM a WHERE a.v $o b.w) FROM b WHERE id < 9",
  "SELECT id FROM b WHERE v $o ALL (SELECT w FROM a WHERE id < 4)",
  "SELECT $k $o $k, concat($k)",
  "SELECT id, concat(v) FROM keyed",
];

const WRITES = [
  "UPDATE $t SET $c = $l WHERE $p",
  "UPDATE $t SET v = w, w = v WHERE id % 3 = $n",
  "UPDATE $t SET n = $n WHERE $p RETURNING id",
  "DELETE FROM $t WHERE id % 7 = $n AND $p RETURNING id",
  "INSERT INTO $t VALUES (10000 + $u, $l, $l, $n)",
  "INSERT INTO keyed VALUES ($u, $l)",
  "INSERT INTO keyed SELECT id, v FROM $t WHERE $p ORDER BY id ON CONFLICT DO NOTHING",
  "INSERT INTO keyed VALUES ($u, $l) ON CONFLICT (v) DO UPDATE SET v = excluded.v RETURNING id",
  "DELETE FROM keyed WHERE v $o $k",
  "BEGIN; DELETE FROM $t WHERE $p; UPDATE $t SET v = $l; ROLLBACK",
  "BEGIN; UPDATE a SET w = $l WHERE $p; SAVEPOINT s; DELETE FROM a; ROLLBACK TO s; COMMIT",
  "CREATE INDEX ON $t ($c $d)",
  "CREATE INDEX ON $t (n, $c)",
  "CREATE INDEX ON $t (v, w)",
  "CREATE INDEX ON $t (coalesce(v, w))",
  "CREATE INDEX ON $t ($c) WHERE $q",
  "ALTER TABLE $t ADD c$u int DEFAULT $n",
  "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'; ALTER TYPE mood RENAME VALUE 'sad' TO 'ok'; " +
  "ALTER TYPE mood RENAME VALUE 'fine' TO 'sad'",
  "ANALYZE $t",
];

const SETTINGS = [
  ...["UTC", "America/New_York", "Asia/Tokyo"].map((zone) => `SET TimeZone = '${zone}'`),
  ...["ISO, DMY", "ISO, MDY"].map((style) => `SET DateStyle = '${style}'`),
  ...["postgres", "sql_standard", "iso_8601"].map((style) => `SET IntervalStyle = ${style}`),
  ...["hex", "escape"].map((style) => `SET bytea_output = ${style}`),
  ...["64kB", "4MB"].map((size) => `SET work_mem = '${size}'`),
  ...["hashjoin", "nestloop", "seqscan", "indexscan", "hashagg"].map((name) =>
    `SET enable_${name} = $b`
  ),
  "SET extra_float_digits = -$n",
  "RESET extra_float_digits",
];

/** A definition that holds literals, and the statements that show what it means. */
const DEFINITIONS: [create: string, ...uses: string[]][] = [
  [
    "CREATE VIEW d$u AS SELECT id, $k AS k FROM $t WHERE $p",
    "SELECT id, concat(k) FROM d$e WHERE id < 30",
  ],
  [
    "CREATE MATERIALIZED VIEW d$u AS SELECT id FROM $t WHERE $p",
    "REFRESH MATERIALIZED VIEW d$e; SELECT count(*), sum(id) FROM d$e",
  ],
  ["CREATE TABLE d$u (LIKE b, CHECK ($q))", "INSERT INTO d$e VALUES ($u, $l, $l, $n)"],
  [
    "CREATE TABLE d$u (LIKE b, g bool GENERATED ALWAYS AS ($q) STORED); ALTER TABLE d$u ALTER w SET DEFAULT $l",
    "INSERT INTO d$e (id, v) VALUES ($u, $l) RETURNING g, concat(w)",
    "UPDATE d$e SET v = $l RETURNING id, g",
  ],
  [
    "CREATE TABLE d$u (LIKE b); CREATE UNIQUE INDEX ON d$u (n) WHERE $q",
    "INSERT INTO d$e VALUES ($u, $l, $l, 0)",
    "DELETE FROM d$e WHERE $p RETURNING id",
  ],
  [
    "CREATE TABLE d$u (LIKE b) PARTITION BY RANGE (v); CREATE TABLE d$u_rest PARTITION OF d$u DEFAULT; " +
    "CREATE TABLE d$u_low PARTITION OF d$u FOR VALUES FROM (MINVALUE) TO ($l)",
    "INSERT INTO d$e VALUES ($u, $l, $l, 0); SELECT id FROM d$e_low",
  ],
  [
    "CREATE TABLE d$u AS SELECT id, v, w, n FROM b WHERE id < 20; GRANT SELECT ON d$u TO pg_monitor; " +
    "ALTER TABLE d$u ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON d$u USING ($q)",
    "SET LOCAL ROLE pg_monitor; SELECT id FROM d$e",
  ],
  [
    "CREATE FUNCTION d$u() RETURNS bigint BEGIN ATOMIC SELECT sum(id) FROM $t WHERE $p; END",
    "SELECT d$e()",
  ],
  [
    "CREATE TABLE d$u (LIKE b); CREATE RULE r AS ON INSERT TO d$u WHERE new.v $o $k DO INSTEAD NOTHING",
    "INSERT INTO d$e VALUES ($u, $l, $l, 0); SELECT id FROM d$e",
  ],
  ["CREATE DOMAIN d$u AS $y CHECK (VALUE $o $k)", "SELECT concat($k::d$e)"],
];

const quoted = (text: string) => `'${text.replaceAll("'", "''")}'`;

class ScriptGenerator {
  readonly #below: (bound: number) => number;
  readonly #definitions: { number: number; uses: string[] }[] = [];
  readonly #base: string;
  readonly #type: string;
  readonly #literals: string[];
  readonly #rows: number;
  #step = 0;

  constructor(seed: number) {
    this.#below = randomIntegers(seed);
    const { name, families } = TYPES[seed % TYPES.length]!;
    const texts = this.#below(2) === 0 ? families.flat() : this.#pick(families);
    const inQuotes = texts.map((text) => `"${text.replace(/["\\]/g, "\\$&")}"`);
    const shapes: [type: string, texts: string[]][] = [
      [name.replace(/ COLLATE.*/, ""), texts],
      ["wrapped", texts],
      ["wrapped[]", inQuotes.flatMap((text) => [`{${text}}`, `{${text},NULL}`])],
      ["boxed", inQuotes.map((text) => `(${text})`)],
    ];
    // PostgreSQL has no operators for a domain over an enum; the engine has.
    if (name === "mood") shapes.splice(1, 1);
    const [type, values] = this.#below(2) === 0 ? shapes[0]! : this.#pick(shapes);
    this.#base = name;
    this.#type = type;
    this.#literals = values.map(quoted);
    this.#rows = this.#below(25) === 0 ? 5000 : this.#pick([2, 30, 30, 200]);
  }

  script(): string[] {
    const steps = [
      "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy', '9', '10')",
      "CREATE TYPE pair AS (x numeric, y text); CREATE TYPE stamped AS (at timestamptz, m mood)",
      `CREATE DOMAIN wrapped AS ${this.#base}; CREATE TYPE boxed AS (x ${this.#base})`,
      `CREATE TABLE keyed (id int, v ${this.#type} UNIQUE)`,
      ...this.#table("a", this.#rows),
      ...this.#table("b", Math.min(this.#rows, 30)),
    ];
    while (++this.#step <= STEPS) steps.push(this.#next());
    return steps;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }

  #table(name: string, rows: number): string[] {
    const values = this.#below(3) === 0 ? this.#literals : [...this.#literals, "NULL"];
    const column = () => {
      const cases = values.map((value, i) => `WHEN ${i} THEN ${value}::${this.#type}`).join(" ");
      return `CASE (g * ${1 + this.#below(9)} + g / ${
        2 + this.#below(5)
      }) % ${values.length} ${cases} END`;
    };
    return [
      `CREATE TABLE ${name} (id int PRIMARY KEY, v ${this.#type}, w ${this.#type}, n int)`,
      `INSERT INTO ${name} SELECT g, ${column()}, ${column()}, g % 4 FROM generate_series(1, ${rows}) g`,
    ];
  }

  #next(): string {
    const roll = this.#below(200);
    if (roll === 0) return RESTART;
    if (roll < 20) return this.#expand(this.#pick(SETTINGS));
    if (roll < 50) return this.#expand(this.#pick(WRITES));
    if (roll < 58) {
      const [create, ...uses] = this.#pick(DEFINITIONS);
      this.#definitions.push({ number: this.#step, uses });
      return this.#expand(create);
    }
    if (roll >= 95 || this.#definitions.length === 0) return this.#expand(this.#pick(QUERIES));
    const { number, uses } = this.#pick(this.#definitions);
    return this.#expand(this.#pick(uses).replaceAll("$e", String(number)));
  }

  #expand(template: string): string {
    return template.replace(/\$([a-z])/g, (_, kind) => this.#part(kind));
  }

  #part(kind: string): string {
    switch (kind) {
      case "l":
        return this.#pick(this.#literals);
      case "k":
        return `${this.#pick(this.#literals)}::${this.#type}`;
      case "y":
        return this.#type;
      case "i":
        return String(1 + this.#below(Math.min(this.#rows, 30)));
      case "u":
        return String(this.#step);
      default:
        return this.#expand(this.#pick(PARTS[kind]!));
    }
  }
}

/** The steps of a script. Each is one query of the simple protocol, or {@linkcode RESTART}. */
export function randomScript(seed: number): string[] {
  return new ScriptGenerator(seed).script();
}
