/** Seeded scripts that partition a table in some way, and then read and change it under conditions on its keys. */
import { randomIntegers } from "../../../_internal/testing/random.ts";

const QUERIES = 40;
/**
 * PostgreSQL, which lacks the engine's setting, is to read all partitions. With pruning, 15.18 can miss the
 * rows of a default partition under `key IN (…) AND key IS NOT NULL`.
 */
const ORACLE_READS_ALL = `DO $$ BEGIN
  IF current_setting('enable_postgres_order', true) IS NULL THEN SET enable_partition_pruning = off; END IF;
END $$`;

/** The values of each column in ascending order. Bounds, rows and conditions all take theirs from here. */
const VALUES: Record<string, string[]> = {
  a: ["-3", "0", "1", "2", "5", "6", "9"],
  b: ["0", "1", "2", "4", "5000000000"],
  s: ["''", "'a'", "'ab'", "'b'", "'c'"],
  u: ["'a'", "'A'", "'b'", "'B'", "'c'"],
  d: ["'2024-01-01'", "'2024-01-02'", "'2024-01-10'", "'2024-02-01'", "'infinity'"],
  at: ["'2024-01-01'", "'2024-01-01 12:00'", "'2024-01-10'", "'2024-02-01'"],
  n: ["-1.5", "0", "1.0", "1.25", "2"],
  f: ["false", "true"],
};
const TYPES: Record<string, string> = {
  a: "int",
  b: "bigint",
  s: 'varchar COLLATE "C"',
  u: 'text COLLATE "en-x-icu"',
  d: "date",
  at: "timestamptz",
  n: "numeric",
  f: "boolean",
};
const COLUMNS = Object.keys(VALUES);
/** Other types that a column is compared with. */
const RELATIVES: Record<string, string[]> = {
  a: ["bigint", "numeric"],
  b: ["numeric"],
  s: ["text", 'text COLLATE "en-x-icu"'],
  u: ['text COLLATE "C"'],
  d: ["timestamp", "timestamptz"],
  at: ["date", "timestamp"],
  n: ["int", "float8"],
  f: ["boolean"],
};

class Script {
  readonly steps: string[] = [ORACLE_READS_ALL];
  readonly #random: (below: number) => number;
  /** The columns that some table is partitioned by. */
  readonly #keys: string[] = [];
  #names = 0;

  constructor(seed: number) {
    this.#random = randomIntegers(seed);
    const columns = COLUMNS.map((name) => `${name} ${TYPES[name]}`);
    this.#partitioned("p", (clause) => `CREATE TABLE p (id int, ${columns}) ${clause}`, 0);
    for (let i = this.#random(3); i > 0; i--) {
      this.steps.push(`CREATE INDEX ON ${this.#pick(["p", "p", "p1"])} (${this.#column()})`);
    }

    // A row that no partition takes fails alone.
    for (let id = 0; id < 40; id++) {
      const values = COLUMNS.map((name) => this.#random(8) ? this.#value(name) : "NULL");
      this.steps.push(`INSERT INTO p VALUES (${id}, ${values})`);
    }
    this.steps.push("CREATE TABLE o AS SELECT * FROM p WHERE id % 5 = 0");
    if (this.#random(2)) this.steps.push("ANALYZE");
    for (let i = 0; i < QUERIES; i++) this.steps.push(this.#statement());
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random(items.length)]!;
  }

  #column(): string {
    return this.#pick(this.#random(6) ? this.#keys : COLUMNS);
  }

  #value(column: string): string {
    return this.#pick(VALUES[column]!);
  }

  #partitioned(name: string, create: (clause: string) => string, depth: number): void {
    const strategy = this.#pick(["RANGE", "RANGE", "LIST", "HASH"]);
    const count = strategy === "LIST" ? 1 : 1 + this.#random(2);
    const keys = [...new Set(Array.from({ length: count }, () => this.#pick(COLUMNS)))];
    this.#keys.push(...keys);
    this.steps.push(create(`PARTITION BY ${strategy} (${keys})`));

    const bounds = strategy === "HASH"
      ? ["2, REMAINDER 0", "4, REMAINDER 1", "4, REMAINDER 3"].map((one) => `WITH (MODULUS ${one})`)
      : strategy === "LIST"
      ? this.#lists(keys[0]!)
      : this.#ranges(keys);
    const clauses = bounds.filter(() => this.#random(6)).map((bound) => `FOR VALUES ${bound}`);
    if (strategy !== "HASH" && this.#random(3)) clauses.push("DEFAULT");
    for (const bound of this.#random(2) ? clauses : clauses.reverse()) {
      this.#partition(name, bound, depth);
    }
  }

  #partition(parent: string, bound: string, depth: number): void {
    const name = `p${++this.#names}`;
    const columns = COLUMNS.toReversed().map((column) => `${column} ${TYPES[column]}`);
    const create = this.#random(3)
      ? (clause: string) => `CREATE TABLE ${name} PARTITION OF ${parent} ${bound} ${clause}`
      : (clause: string) =>
        `CREATE TABLE ${name} (${columns}, id int) ${clause};
        ALTER TABLE ${parent} ATTACH PARTITION ${name} ${bound}`;
    if (depth < 2 && this.#random(5) === 0) this.#partitioned(name, create, depth + 1);
    else this.steps.push(create(""));
  }

  #lists(key: string): string[] {
    const groups = Map.groupBy([...VALUES[key]!, "NULL"], () => this.#random(6));
    return Array.from(groups.values(), (values) => `IN (${values})`);
  }

  #ranges([first, second]: string[]): string[] {
    const tails = second ? ["MINVALUE", ...VALUES[second]!, "MAXVALUE"] : [];
    const inner = VALUES[first!]!.flatMap((value) =>
      second
        ? tails.filter(() => this.#random(5) === 0).map((tail) => `${value}, ${tail}`)
        : this.#random(3)
        ? [value]
        : []
    );
    const end = (word: string) => second ? `${word}, ${word}` : word;
    const points = [end("MINVALUE"), ...inner, end("MAXVALUE")];
    return points.slice(1).map((to, i) => `FROM (${points[i]}) TO (${to})`);
  }

  /** `operand` writes a value of a column, as a literal or as something that is known only later. */
  #condition(operand: (column: string) => string, depth = 0): string {
    if (depth < 2 && this.#random(3) > depth) {
      const parts = [0, 1].map(() => this.#condition(operand, depth + 1));
      return `(${parts.join(this.#pick([" AND ", " AND ", " OR "]))})`;
    }

    const column = this.#column(), key = `p.${column}`;
    const operator = this.#pick(["=", "=", "<", "<=", ">", ">=", "<>"]);
    return this.#pick([
      () => `${key} ${operator} ${operand(column)}`,
      () => `${key} ${operator} ${operand(column)}`,
      () => `${operand(column)} ${operator} ${key}`,
      () => `${key} ${operator} ${operand(column)}::${this.#pick(RELATIVES[column]!)}`,
      () => `${key} BETWEEN ${operand(column)} AND ${operand(column)}`,
      () => `${key} ${this.#pick(["IN", "NOT IN"])} (${operand(column)}, ${operand(column)})`,
      () => `${key} IS ${this.#pick(["NULL", "NOT NULL"])}`,
      () => `NOT (${key} ${operator} ${operand(column)})`,
      () => this.#pick(["p.f", "NOT p.f", "p.f IS TRUE", "p.f IS NOT TRUE", "p.s LIKE 'a%'"]),
    ])();
  }

  #literal = (column: string): string => {
    const value = this.#random(20) ? this.#value(column) : "NULL";
    return `(${value})::${TYPES[column]!.split(" ")[0]}`;
  };

  #prepared(): string {
    const values: string[] = [], types: string[] = [];
    const where = this.#condition((column) => {
      types.push(TYPES[column]!.split(" ")[0]!);
      return `$${values.push(this.#literal(column))}`;
    });
    const name = `q${++this.#names}`;
    return `PREPARE ${name} (${[...types, "int"]}) AS ${this.#query(where)};
      EXECUTE ${name} (${[...values, 0]})`;
  }

  #query(where: string): string {
    const key = this.#column();
    const order = `${key} ${this.#pick(["", "DESC", "DESC NULLS LAST"])}`;
    return this.#pick([
      `SELECT id FROM p WHERE ${where}`,
      `SELECT id FROM (SELECT * FROM p) p WHERE ${where}`,
      `SELECT ARRAY(SELECT ${key} FROM p WHERE ${where} ORDER BY ${order} LIMIT 7)::text`,
      `SELECT ARRAY(SELECT ${key} FROM p ORDER BY ${order} LIMIT 30)::text`,
      `SELECT ${this.#pick(["min", "max"])}(${
        key === "f" ? "a" : key
      })::text FROM p WHERE ${where}`,
      `SELECT o.id, p.id FROM o LEFT JOIN p ON p.${key} = o.${key} WHERE ${where}`,
      `SELECT o.id, p.id FROM o LEFT JOIN p ON p.id = o.id AND ${where}`,
      `SELECT o.id, p.id FROM o FULL JOIN p ON p.id = o.id WHERE ${where}`,
    ]);
  }

  #statement(): string {
    const outer = (column: string) => this.#random(3) ? `o.${column}` : this.#literal(column);
    const key = this.#column();
    return this.#pick([
      () => this.#query(this.#condition(this.#literal)),
      () => this.#query(this.#condition((column) => `(${this.#value(column)})`)),
      () => this.#query(this.#condition((column) => `(SELECT ${this.#literal(column)})`)),
      () => this.#query(`p.${key} = ${this.#value(key)}`),
      () => this.#prepared(),
      () => this.#prepared(),
      () => `SELECT o.id, (SELECT count(*) FROM p WHERE ${this.#condition(outer)}) FROM o`,
      () => `SELECT o.id, p.id FROM o JOIN p USING (${key}) WHERE o.${key} = ${this.#literal(key)}`,
      () =>
        `UPDATE p SET ${key} = ${this.#value(key)}
        WHERE id % 4 = 0 AND ${this.#condition(this.#literal)} RETURNING id, tableoid::regclass`,
      () => `DELETE FROM p WHERE id % 7 = 0 AND ${this.#condition(this.#literal)} RETURNING id`,
    ])();
  }
}

export function partitionScript(seed: number): string[] {
  return new Script(seed).steps;
}
