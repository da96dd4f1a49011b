/** Queries as an ORM writes them, over authors, books and reviews. */
import { randomIntegers } from "../../../_internal/testing/random.ts";

export const WORDS = ["red", "Green", "blue", "new", "paid", "Sent", "ann", "Bob", "news", "art"];
const EXTRA_COLUMNS = [
  "note text",
  "title varchar(255)",
  "created timestamptz",
  "price numeric(10, 2)",
  "data jsonb",
  "code varchar(20)",
];
/** Each table has a foreign key to the one before it. */
const TABLES = ["author", "book", "review"];

export class LibraryQueries {
  readonly #below: (bound: number) => number;

  constructor(seed: number) {
    this.#below = randomIntegers(seed);
  }

  /** The statements that make the tables, fill them and change a few rows. */
  setup(): string[] {
    const sizes = TABLES.map((_, i) => 3 + this.#below(5 + 4 * i));
    const definitions = TABLES.flatMap((table, i) => [
      `create table ${table} (id ${this.#pick(["serial", "bigserial"])} primary key,
        parent int ${i > 0 ? `references ${TABLES[i - 1]}` : ""}, name ${
        this.#pick(["text", "varchar(100)"])
      }, n int, ok bool
        ${EXTRA_COLUMNS.filter(() => this.#below(2)).map((column) => `, ${column}`).join("")})`,
      ...["parent", "name", "parent, n"].filter((_, at) => this.#below(2 + 2 * at) === 0)
        .map((columns) => `create index on ${table} (${columns})`),
    ]);
    const inserts = TABLES.map((table, i) => {
      const row = () =>
        `(${1 + this.#below(sizes[i - 1] ?? 3)}, ${this.#word()}, ${this.#below(4)}, ${
          this.#below(3) > 0
        })`;
      return `insert into ${table} (parent, name, n, ok) values ${
        Array.from({ length: sizes[i]! }, row)
      }`;
    });
    const updates = Array.from({ length: 5 }, () => {
      const change = this.#pick([`n = ${this.#below(4)}`, `name = ${this.#word()}`, "ok = not ok"]);
      return `update ${this.#pick(TABLES)} set ${change} where id = ${1 + this.#below(4)}`;
    });
    return [`drop table if exists ${TABLES}`, ...definitions, ...inserts, ...updates];
  }

  /** A lookup or a join of up to three tables, perhaps with ties, groups or a limit. */
  simple(): string {
    const { tables, source } = this.#source();
    const column = () => this.#column(tables);
    const ids = tables.map((table) => `${table}.id as ${table}, ${table}.name as ${table}_name`)
      .join(", ");
    const key = column();

    return this.#pick([
      `select ${ids} ${source}`,
      `select ${ids} ${source}`,
      `select ${ids} ${source} limit ${this.#pick([1, 3, 10])}`,
      `select ${ids} ${source} order by ${key}${this.#pick(["", " desc"])}`,
      `select ${ids} ${source} order by ${key}${this.#pick(["", " desc"])} limit ${
        this.#pick([2, 5, 20])
      }`,
      `select ${key}, count(*) ${source} group by ${key}${
        this.#pick(["", "", " order by count(*) desc"])
      }`,
      `select distinct ${[...new Set([key, this.#pick([key, column()])])]} ${source}`,
    ]);
  }

  /** Two or three queries under UNION, INTERSECT or EXCEPT. */
  setOperation(): string {
    const columns = this.#pick([["id"], ["name"], ["n"], ["parent"], ["id", "name"], [
      "name",
      "n",
    ]]);
    const operand = () => {
      const { tables, source } = this.#source([1, 1, 1, 2]);
      const table = this.#pick(tables);
      return `select ${columns.map((column) => `${table}.${column}`)} ${source}`;
    };
    const operator = this.#pick(["union", "union", "union", "union all", "intersect", "except"]);
    const operands = Array.from({ length: this.#pick([2, 2, 2, 3]) }, operand);
    const query = operands.join(` ${operator} `);
    return this.#pick([query, query, query, `select * from (${query}) found`, `${query} limit 5`]);
  }

  /** The different values of a function that returns a set. */
  distinctValues(): string {
    const list = (item: () => string | number) => Array.from({ length: 2 + this.#below(9) }, item);
    const number = () => this.#below(30);
    const json = () => this.#pick([`${number()}`, `"${this.#pick(WORDS)}"`, `{"n": ${number()}}`]);
    const call = () =>
      this.#pick([
        `unnest(array[${list(number)}])`,
        `unnest(array[${list(() => this.#word())}])`,
        `unnest(array_cat('{${list(number)}}'::int[], '{${list(number)}}'))`,
        `jsonb_array_elements('[${list(json)}]')`,
        `jsonb_array_elements_text('[${list(json)}]')`,
        `regexp_split_to_table('${list(() => this.#pick(WORDS))}', ',')`,
        `generate_series(1, ${2 + this.#below(12)})`,
      ]);
    const table = this.#pick(TABLES);
    const overRow = this.#pick([
      "unnest(array[id, n, parent])",
      "regexp_split_to_table(name, '')",
      "jsonb_array_elements(jsonb_build_array(name, n))",
    ]);
    const twice = call();

    return this.#pick([
      `select distinct ${call()}`,
      `select array(select distinct ${call()})::text`,
      `select distinct v from ${call()} v`,
      `select v, count(*) from ${call()} v group by v`,
      `select ${twice} union select ${twice}`,
      `select distinct ${overRow} from ${table}`,
      `select distinct v from ${table}, ${overRow} v`,
      `select array(select distinct ${overRow})::text from ${table}`,
    ]);
  }

  /** An aggregate that lists its rows in the order in which it gets them. */
  listing(): string {
    const { tables, source } = this.#source([1, 2, 2, 2, 3]);
    const listed = this.#pick(tables.slice(-2));
    const list = this.#pick([
      `array_agg(${listed}.id)::text`,
      `string_agg(${listed}.name, ' ')`,
      `json_agg(json_build_object('id', ${listed}.id, 'name', ${listed}.name))::text`,
    ]);
    const key = this.#pick([`${tables[0]}.id`, `${tables[0]}.id`, this.#column(tables)]);
    const [parent, child] = TABLES.slice(this.#below(2));

    return this.#pick([
      `select ${list} ${source}`,
      `select ${key}, ${list} ${source} group by ${key}`,
      `select ${key}, ${list} ${source} group by ${key} order by ${key}`,
      `select ${key}, ${list} ${source} group by ${key} order by ${key} desc`,
      `select id, (select array_agg(id)::text from ${child} where parent = ${parent}.id) from ${parent}`,
    ]);
  }

  #column(tables: string[]): string {
    return `${this.#pick(tables)}.${this.#pick(["name", "n", "parent", "ok", "id"])}`;
  }

  /** The clauses FROM and WHERE, for one of some numbers of tables. */
  #source(counts = [1, 1, 2, 2, 2, 3]): { tables: string[]; source: string } {
    const count = this.#pick(counts);
    const start = this.#below(TABLES.length - count + 1);
    const tables = TABLES.slice(start, start + count);
    if (this.#below(2)) tables.reverse();

    const joins = tables.slice(1).map((table, i) => {
      const [parent, child] = [tables[i]!, table].sort((a, b) =>
        TABLES.indexOf(a) - TABLES.indexOf(b)
      );
      return ` ${this.#pick(["join", "left join"])} ${table} on ${child}.parent = ${parent}.id`;
    });
    const conditions = Array.from(
      { length: this.#pick([0, 0, 1, 1, 1, 2]) },
      () => this.#condition(this.#pick(tables)),
    );
    const source = `from ${tables[0]}${joins.join("")}${
      conditions[0] ? ` where ${conditions.join(" and ")}` : ""
    }`;
    return { tables, source };
  }

  #condition(table: string): string {
    const list = Array.from({ length: 2 + this.#below(4) }, () => 1 + this.#below(7));
    return `${table}.` + this.#pick([
      `id = ${list[0]}`,
      `id in (${list})`,
      `parent = ${1 + this.#below(3)}`,
      `parent in (${list})`,
      `parent = any('{${list}}')`,
      `name = ${this.#word()}`,
      `n > ${this.#below(2)}`,
      `id > ${this.#below(3)}`,
      "name is not null",
      "ok",
    ]);
  }

  #word(): string {
    return `'${this.#pick(WORDS)}'`;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }
}
