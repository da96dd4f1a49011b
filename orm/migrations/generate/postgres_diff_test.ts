/** Differences between schemas as PostgreSQL's catalog describes them. No server takes part. */
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError } from "../../errors.ts";
import { postgresDialect } from "../../postgres/postgres_dialect.ts";
import { diffPostgres } from "./postgres_diff.ts";
import { modelSource } from "../schema/model_source.ts";
import type {
  ColumnDescription,
  ConstraintDescription,
  OtherDescription,
  Renames,
  SchemaDescription,
  TableDescription,
} from "../../ddl/schema_description.ts";

/** Reads `name type`, then `!` for NOT NULL, `key`, `identity`, and `= default` or `AS expression`. */
function columnOf(text: string): ColumnDescription {
  const [, name, type, notNull, key, identity, sign, content = null] =
    /^(\w+) (.+?)( !)?( key)?( identity)?(?: (=|AS) (.*))?$/.exec(text)!;
  const sequence = /^nextval\('(\w+)'/.exec(content ?? "")?.[1];
  return {
    name: name!,
    type: type!,
    notNull: notNull !== undefined,
    default: content,
    primaryKey: Number(key !== undefined),
    generated: sign === "AS",
    identity: identity !== undefined,
    ...sequence && { sequence },
  };
}

function constraintOf(sql: string): ConstraintDescription {
  const [columns = [], targetColumns] = Array.from(
    sql.matchAll(/\(([a-z, ]+)/g),
    ([, list]) => list!.trim().split(", "),
  );
  const type = /^[A-Z]+(?: KEY)?/.exec(sql)![0].toLowerCase().replace("exclude", "exclusion");
  const target = /REFERENCES (\w+)/.exec(sql)?.[1] ?? null;
  return { type, sql, columns, target, ...target && { targetColumns: targetColumns! } };
}

/** Tables are separated by ` | ` and named `t` and `u`. Their columns, constraints and indexes end at `; `. */
function schemaOf(text: string, others: OtherDescription[] = []): SchemaDescription {
  const tables = text.split(" | ").map((definition, at): [string, TableDescription] => {
    const [name, parts] = ["tu"[at]!, definition.split("; ")];
    const indexes = new Map<string, string>();
    const constraints = new Map<string, ConstraintDescription>();
    const columns: ColumnDescription[] = [];
    for (const part of parts) {
      const [, label, rest] = /^(\w+): (.*)/.exec(part) ?? [];
      const [, unique, keys] = /^(UNIQUE )?INDEX (.*)/.exec(rest ?? "") ?? [];
      if (label === undefined) columns.push(columnOf(part));
      else if (keys === undefined) constraints.set(label, constraintOf(rest!));
      else indexes.set(label, `CREATE ${unique ?? ""}INDEX ${label} ON ${name} USING ${keys}`);
    }
    const sql = `CREATE TABLE ${name}`;
    return [name, { name, sql, columns, references: [], indexes, constraints }];
  });
  const named = others.map((other, at): [string, OtherDescription] => [`o${at}`, other]);
  return { tables: new Map(tables), others: new Map(named), types: new Map() };
}

async function changes(from: SchemaDescription, to: string, renames: Renames = {}) {
  const target = schemaOf(to);
  const result = await diffPostgres(
    postgresDialect,
    from,
    target,
    renames,
    () => Promise.resolve(target),
  );
  const short = (sql: string) =>
    sql.replaceAll('"', "").replace(/^ALTER TABLE t |COLUMN |(?<=^SELECT).*/gs, "");
  return { text: result.statements.map(short).join("; "), losses: result.losses };
}

const SERIAL = "= nextval('s'::regclass)";
const CHANGES: [from: string, to: string, statements: string][] = [
  ["a boolean", "a integer", "ALTER a TYPE integer USING a::integer::integer"],
  ["a boolean", "a text", "ALTER a TYPE text USING a::text"],
  ["a text", "a integer", "ALTER a TYPE integer USING a::integer"],
  ["a real", "a boolean", "ALTER a TYPE boolean USING a <> 0"],
  [
    "a integer = 1",
    "a bigint = 1",
    "ALTER a DROP DEFAULT; ALTER a TYPE bigint USING a::bigint; ALTER a SET DEFAULT 1",
  ],
  ["a integer = '-1'::integer", "a integer = (-1)", ""],
  ["a integer = 1", "a integer", "ALTER a DROP DEFAULT"],
  ["a integer", "a integer !", "ALTER a SET NOT NULL"],
  ["a integer !", "a integer", "ALTER a DROP NOT NULL"],
  [
    "a integer = 1",
    "a integer ! = 1",
    "UPDATE t SET a = 1 WHERE a IS NULL; ALTER a SET NOT NULL",
  ],
  ["a integer AS 1", "a integer ! AS 1", "ALTER a SET NOT NULL"],
  ["a integer AS 1", "a integer", "ALTER a DROP EXPRESSION"],
  ["a integer", "a integer AS 1", "DROP a; ADD a integer GENERATED ALWAYS AS (1) STORED"],
  ["a integer AS 1", "a integer AS 2", "DROP a; ADD a integer GENERATED ALWAYS AS (2) STORED"],
  ["a text; b text; c text; d text AS b", "a text", "DROP d; DROP b; DROP c"],
  [
    "a real; b text AS a; i: INDEX btree (b)",
    "a numeric; b text AS a; i: INDEX btree (b)",
    "DROP INDEX i; DROP b; ALTER a TYPE numeric USING a::numeric; " +
    "ADD b text GENERATED ALWAYS AS (a) STORED; CREATE INDEX i ON t USING btree (b)",
  ],
  ["a bigint ! key identity", "a bigint ! key", "ALTER a DROP IDENTITY"],
  ["a bigint ! identity", "a bigint !", ""],
  ["a bigint !", "a bigint ! identity", "ALTER a ADD GENERATED BY DEFAULT AS IDENTITY; SELECT"],
  [`a bigint ${SERIAL}`, "a bigint identity", ""],
  ["a integer identity", "a bigint identity", "ALTER a TYPE bigint USING a::bigint"],
  [
    `a integer ${SERIAL}`,
    `a bigint ${SERIAL}`,
    "ALTER a TYPE bigint USING a::bigint; ALTER SEQUENCE s AS bigint",
  ],
  [
    "a integer; b bigint identity",
    `a integer ${SERIAL}; b bigint identity`,
    "CREATE SEQUENCE IF NOT EXISTS s AS integer; ALTER a SET DEFAULT nextval('s'::regclass); " +
    "ALTER SEQUENCE s OWNED BY t.a; SELECT",
  ],
  ["a text", "a text; b bigint ! key", "ADD b bigint NOT NULL"],
  ["a text", "a text; b int ! identity", "ADD b int GENERATED BY DEFAULT AS IDENTITY NOT NULL"],
  // Indexes and constraints that a model cannot declare stay.
  ["a text; i: INDEX btree (a)", "a text", "DROP INDEX i"],
  ["a text; i: INDEX btree (a)", "a text; j: INDEX btree (a)", ""],
  ["a text; i: INDEX gin (a); j: INDEX btree (lower(a))", "a text", ""],
  ["a text; b text; i: INDEX gin (b); j: INDEX gin (a)", "a text", "DROP INDEX i; DROP b"],
  [
    "a text; i: INDEX gin (a)",
    "a text; i: INDEX btree (a)",
    "DROP INDEX i; CREATE INDEX i ON t USING btree (a)",
  ],
  ["a text; i: UNIQUE INDEX btree (a)", "a text; t_a_key: UNIQUE (a)", ""],
  ["a text; i: UNIQUE INDEX btree (a)", "a text", "DROP INDEX i"],
  ["a text; i: INDEX btree (a)", "a text; t_a_key: UNIQUE (a)", "DROP INDEX i; ADD UNIQUE (a)"],
  ["a text; x: EXCLUDE USING gist (a WITH =); k: UNIQUE (a WITHOUT OVERLAPS)", "a text", ""],
  ["a text; k: UNIQUE NULLS NOT DISTINCT (a) DEFERRABLE", "a text; t_a_key: UNIQUE (a)", ""],
  ["a text", "a text; short: CHECK (a < 'b')", "ADD CONSTRAINT short CHECK (a < 'b')"],
  [
    "a int; c: CHECK (a > 0)",
    "a int; t_a_check: CHECK (a > 1)",
    "DROP CONSTRAINT c; ADD CHECK (a > 1)",
  ],
  [
    "a real; c: CHECK (a > 0) NOT VALID; k: UNIQUE (a)",
    "a text; t_a_check: CHECK (a > 0); t_a_key: UNIQUE (a)",
    "DROP CONSTRAINT c; ALTER a TYPE text USING a::text; ADD CONSTRAINT c CHECK (a > 0) NOT VALID",
  ],
  [
    "a int; b int; k: UNIQUE (b); f: FOREIGN KEY (b) REFERENCES u(b) | b int",
    "a int; b int; t_a_key: UNIQUE (a); t_b_fkey: FOREIGN KEY (b) REFERENCES u(b) ON DELETE CASCADE | b int",
    "DROP CONSTRAINT f; DROP CONSTRAINT k; ADD UNIQUE (a); " +
    "ADD CONSTRAINT f FOREIGN KEY (b) REFERENCES u(b) ON DELETE CASCADE",
  ],
  [
    "a int; k: UNIQUE (a) | b int; f: FOREIGN KEY (b) REFERENCES t(a)",
    "a int; t_pkey: PRIMARY KEY (a) | b int; f: FOREIGN KEY (b) REFERENCES t(a)",
    "ALTER TABLE u DROP CONSTRAINT f; DROP CONSTRAINT k; ADD PRIMARY KEY (a); " +
    "ALTER TABLE u ADD CONSTRAINT f FOREIGN KEY (b) REFERENCES t(a)",
  ],
  [
    "a int; c int; k: UNIQUE (c); p: CHECK (a > 0) | b int; f: FOREIGN KEY (b) REFERENCES t(a)",
    "a int; c int | b int; f: FOREIGN KEY (b) REFERENCES t(a)",
    "DROP CONSTRAINT k; DROP CONSTRAINT p",
  ],
];

Deno.test("`diffPostgres()` for PostgreSQL changes what differs, and nothing else", async () => {
  for (const [from, to, statements] of CHANGES) {
    assertEquals((await changes(schemaOf(from), to)).text, statements, `${from} to ${to}`);
    assertEquals((await changes(schemaOf(from), from)).text, "", from);
  }
});

Deno.test("`diffPostgres()` for PostgreSQL names a loss unless the new type holds every value", async () => {
  const cases = `integer < bigint; real < double precision; uuid < text; numeric(4,1) < numeric
    numeric(4,1) < numeric(5,2); numeric(4,1) < numeric(5,1); character varying(3) < character varying(4)
    timestamp(3) with time zone < timestamp with time zone; numeric(4,1) <> numeric(4,2)
    timestamp(3) with time zone <> timestamp(3) without time zone; bit(3) <> character(3); int4[] <> date`;
  for (const line of cases.split(/; |\n */)) {
    const [narrow, sign, wide] = line.split(/ (<>?) /);
    const count = async (from?: string, to?: string) =>
      (await changes(schemaOf(`a ${from}`), `a ${to}`)).losses.length;
    const counts = [await count(narrow, wide), await count(wide, narrow)];
    assertEquals(counts, [sign === "<" ? 0 : 1, 1], line);
  }
  const { losses } = await changes(schemaOf("a int; b int AS a; c int | a int"), "c int AS 1");
  assertEquals(losses, ["table u", "column t.a", "column t.c"]);
});

Deno.test("`diffPostgres()` for PostgreSQL lifts only what uses a column whose type changes", async () => {
  const other = (type: string, table: string, sql: string) => ({ type, table, sql });
  const from = schemaOf("a real; b real | a real", [
    other("view", "v", "CREATE VIEW v AS SELECT a FROM t"),
    other("view", "w", "CREATE VIEW w AS SELECT b FROM t"),
    other("view", "x", "CREATE VIEW x AS SELECT a FROM u"),
    other("policy", "t", "CREATE POLICY p ON t USING (a > 0)"),
    other("policy", "t", "CREATE POLICY q ON t USING (b > 0)"),
    other("policy", "u", "CREATE POLICY r ON u USING (a > 0)"),
  ]);
  const { text } = await changes(from, "a numeric; b real | a real");
  assertEquals(text.match(/(?:DROP|CREATE) \w+ \w+/g), [
    "DROP POLICY p",
    "DROP VIEW v",
    "CREATE VIEW v",
    "CREATE POLICY p",
  ]);
});

Deno.test("`diffPostgres()` refuses a rename whose old or new name does not fit", async () => {
  const from = schemaOf("a int; b int | a int");
  for (
    const renames of [
      { tables: { x: "t" } },
      { tables: { t: "x" } },
      { tables: { t: "u" } },
      { columns: { "t.x": "c" } },
      { columns: { "t.a": "b" } },
      { columns: { "t.a": "x" } },
    ] as Renames[]
  ) {
    const renaming = () => changes(from, "b int; c int | a int", renames);
    await assertRejects(renaming, DatabaseError, "Cannot rename");
  }
});

Deno.test("`modelSource()` writes the columns of PostgreSQL with their types and defaults", () => {
  const cases = {
    "a integer = 1": 'integer().databaseType("integer").default(1)',
    "a integer = 1.5": 'integer().databaseType("integer").default(sql`1.5`)',
    "a double precision = 1.5": "real().default(1.5)",
    "a double precision = 1.50": "real().default(sql`1.50`)",
    "a bigint = 5": "bigint().default(5n)",
    "a numeric = 1": "numeric().default(sql`1`)",
    "a boolean = true": "boolean().default(true)",
    "a boolean = (1 > 0)": "boolean().default(sql`(1 > 0)`)",
    "a text = 1": "text().default(sql`1`)",
    "a text = 'it''s'::text": `text().default("it's")`,
    "a numeric(2,2)": "numeric(2, 2)",
    "a numeric(2,3)": 'numeric().databaseType("numeric(2,3)")',
    "a box[]": 'text().databaseType("box[]")',
    "a text[]": "text().array()",
    "a text ! key": "text().primaryKey()",
    "a bigint ! key identity": "bigint().primaryKey()",
    "a bigint ! key": "bigint().notNull()",
    [`a integer ! key ${SERIAL}`]: 'integer().databaseType("serial").primaryKey()',
    "a text; t_a_check: CHECK (a > 1); u_a_check: CHECK (a > 2)": "text().check(sql`a > 1`)",
    "a text; f: FOREIGN KEY (a) REFERENCES t(a)": 'text().references((): Column => tTable["a"])',
    "a character varying(3)[]": 'varchar(3).array().databaseType("character varying(3)[]")',
    "a text; mine: CHECK (a > 1)": "text()",
    "a text; f: FOREIGN KEY (a) REFERENCES elsewhere(a)": "text()",
  };
  for (const [table, expected] of Object.entries(cases)) {
    assertEquals(/^ {2}a: (.*),$/m.exec(modelSource(schemaOf(table)))?.[1], expected, table);
  }
});

Deno.test("`modelSource()` writes the indexes that a model can declare", () => {
  const cases = {
    "btree (a, b) WHERE (a > 1)": 'columns: [t["a"], t["b"]], where: sql`(a > 1)`',
    "btree (A ASC)": 'columns: [t["a"]]',
    "btree (a b)": undefined,
    "btree (a DESC)": undefined,
    "btree (a) INCLUDE (b)": undefined,
    "gin (a)": undefined,
  };
  for (const [index, expected] of Object.entries(cases)) {
    const source = modelSource(schemaOf(`a text; b text; i: INDEX ${index}`));
    assertEquals(/name: "i", (.*) \}\]/.exec(source)?.[1], expected, index);
  }
});

Deno.test("`modelSource()` leaves out a temporal key, and no other", () => {
  const hasKey = (constraints: string) =>
    modelSource(schemaOf(`a text ! key; b text ! key; ${constraints}`)).includes("primaryKey");
  assertEquals(hasKey("k: PRIMARY KEY (a, b); x: EXCLUDE USING gist (a WITH =)"), true);
  assertEquals(hasKey("k: PRIMARY KEY (a, b WITHOUT OVERLAPS)"), false);
});
