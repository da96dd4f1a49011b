// @ts-nocheck Queries are made at run time.
/** A call gives the same with a plan as without one. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import { Tracer } from "../../_internal/trace/tracer.ts";
import * as orm from "../mod.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";
import { pooledTest } from "../postgres/_test_pooled.ts";
import { FIND_RULES } from "../statements/relation_options.ts";
import { Choices } from "../testdata/column_mappings.ts";
import {
  createSite,
  describeResult,
  drawOptions,
  fillSite,
  RELATIONS,
  TABLE_NAMES,
  TABLES,
  TENANTS,
} from "../testdata/random_finds.ts";
import { Fallback } from "./_fallback.ts";
import { RelationStatement } from "./_relation_statement.ts";

const { eq, integer, many, one, placeholder, Schema, table, text } = orm;

const FAILED = "Failed:";
/** Plain SQL may name a missing column, or one that the table between two others has too. */
const DRAWN_FAULT = /no_such_column|"(id|tenant)" is ambiguous|ambiguous column name: (id|tenant)/;

/**
 * Registers a test for each database. It gets the texts of the statements since it last asked, and
 * the failures of combined statements.
 */
function loggedTest(name, run, register = serverTest) {
  const runOn = async (url) => {
    const texts = [];
    const retried = new Set();
    await using db = orm.open(url, {
      log: ({ text, error }) => texts.push(error ? `${FAILED} ${error.message}` : text),
    });

    // The log leaves out the error of a statement that is retried.
    const { reasonFor } = Fallback.prototype;
    Fallback.prototype.reasonFor = function (error) {
      retried.add(`${FAILED} ${error.message}`);
      return reasonFor.call(this, error);
    };
    try {
      await run(db, () => texts.splice(0), retried);
    } finally {
      Fallback.prototype.reasonFor = reasonFor;
    }
  };
  Deno.test(`${name} (SQLite)`, () => runOn("sqlite::memory:"));
  register(`${name} (PostgreSQL)`, async () => runOn(await cluster.createDatabase()));
}

/**
 * Counts the plans that are made: the SQL of a statement is written only for a new one, except that
 * a relation's is written for each number of keys.
 */
function countPlans() {
  const { prepare } = orm.Sql.prototype;
  const { for: forKeys } = RelationStatement.prototype;
  const counter = {
    written: 0,
    [Symbol.dispose]() {
      orm.Sql.prototype.prepare = prepare;
      RelationStatement.prototype.for = forKeys;
    },
  };

  orm.Sql.prototype.prepare = function (dialect) {
    counter.written++;
    return prepare.call(this, dialect);
  };
  RelationStatement.prototype.for = function (...given) {
    const { written } = counter;
    const result = forKeys.apply(this, given);
    counter.written = written;
    return result;
  };
  return counter;
}

/** Select hooks turn plans off. */
async function withoutPlans(db, read) {
  const removers = Object.values(TABLES).map((one) => db.hook("before", "select", one, () => {}));
  try {
    return await read();
  } finally {
    for (const remove of removers) remove();
  }
}

const outcomeOf = (read) =>
  Promise.resolve().then(read).then(describeResult, ({ code, message }) => ({ code, message }));

/** The database, and on PostgreSQL two users who see only their tenant's rows. */
async function usersOf(db) {
  if (db.dialect.name === "sqlite") return [db];

  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  const policies = TABLE_NAMES.map((name) =>
    `GRANT SELECT ON ${name} TO ${role};
    ALTER TABLE ${name} ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON ${name} USING (tenant = current_setting('app.tenant'));`
  );
  await db.script(`CREATE ROLE ${role}; ${policies.join("")}`);
  return [db, ...TENANTS.map((tenant) => db.actAs({ role, settings: { "app.tenant": tenant } }))];
}

/** The ways to make a call whose values are drawn now. */
function drawCall(schema, choices, name, makeOptions) {
  const picks = [];
  const values = {};
  const pick = (list) => picks[picks.push(choices.pick(list)) - 1];
  const options = makeOptions(pick, pick);

  const replayed = [...picks];
  const open = makeOptions(() => {
    const key = `value${replayed.length}`;
    values[key] = replayed.shift();
    return placeholder(key);
  }, () => replayed.shift());

  return {
    find: (session) => schema.find(session, name, options),
    first: (session) => schema.first(session, name, options),
    prepare: (session) => schema.prepare(session, name, open).find(values),
    transaction: (session) => session.transaction((tx) => schema.find(tx, name, options)),
  };
}

loggedTest(
  "A plan gives the rows and the errors of separate statements (seeded)",
  async (db, sent, retried) => {
    await createSite(db);
    const users = await usersOf(db);
    const covered = new Set();
    const seen = { calls: 0, reused: 0, joins: 0, sections: 0, errors: 0 };
    using plans = countPlans();

    for (const seed of drawSeeds(db.dialect.name === "sqlite" ? 150 : 60)) {
      const choices = new Choices(seed, covered);
      const schema = new Schema(TABLES, RELATIONS);
      await fillSite(db, choices);
      const name = choices.pick(["people", "posts", "notes"]);
      const makeOptions = drawOptions(choices, name);

      for (let round = 0; round < 5; round++) {
        const user = choices.pick(users);
        const ways = drawCall(schema, choices, name, makeOptions);
        const way = choices.pick(Object.keys(ways));
        choices.cover(way);
        const expected = await withoutPlans(db, () => outcomeOf(() => ways[way](user)));

        sent();
        plans.written = 0;
        const actual = await outcomeOf(() => ways[way](user));
        const texts = sent();
        assertEquals(actual, expected, `seed ${seed}, ${way}: ${texts.join("\n")}`);

        // Falling back would hide a statement that is written wrongly.
        // In a transaction, a drawn fault also aborts the statements that were sent with it.
        const isAborted = way === "transaction" && DRAWN_FAULT.test(actual?.message);
        const failed = [...texts, ...retried].filter((text) =>
          text.startsWith(FAILED) && !DRAWN_FAULT.test(text) &&
          !(isAborted && text.includes("current transaction is aborted"))
        );
        assertEquals(failed, [], `seed ${seed}`);

        seen.calls++;
        if (actual?.code !== undefined) seen.errors++;
        else if (round > 0 && plans.written === 0) seen.reused++;
        if (texts.some((text) => text.includes("LEFT JOIN"))) seen.joins++;
        if (texts.some((text) => text.includes("UNION ALL"))) seen.sections++;

        assertEquals(await outcomeOf(() => ways[way](user)), expected, `seed ${seed}, repeated`);
      }
    }

    if (!IS_SHORT_FORM) return;
    const relations = Object.entries(RELATIONS)
      .flatMap(([name, own]) => Object.keys(own).map((key) => `${name}.${key}`));
    const wanted = [
      ...Object.keys(FIND_RULES),
      ...relations,
      "find",
      "first",
      "prepare",
      "transaction",
    ];
    assertEquals(wanted.filter((name) => !covered.has(name)), [], "Never drawn");

    const { calls, reused, joins, sections, errors } = seen;
    const hasSections = db.dialect.name === "sqlite" ? sections === 0 : sections > calls / 4;
    assert(
      reused > calls / 5 && joins > calls / 10 && hasSections && errors > 0 && errors < calls / 3,
      JSON.stringify(seen),
    );
  },
  postgresTest,
);

/** The kinds of keys that plans pair, each with a type that holds it and the text of a key. */
const KEY_KINDS = {
  integer: { type: "integer", spell: String },
  bigint: { type: "bigint", spell: String },
  text: { type: "text", spell: String },
  uuid: { type: "uuid", spell: (key) => `00000000-0000-4000-8000-00000000000${key}` },
};
const KEY_TYPES = [...Object.values(KEY_KINDS).map(({ type }) => type), "varchar(40)", "numeric"];

loggedTest("A key's real type may differ from its model's (seeded)", async (db) => {
  for (const seed of drawSeeds(30)) {
    const choices = new Choices(seed, new Set());
    const kind = choices.pick(Object.keys(KEY_KINDS));
    const isUuid = kind === "uuid" || (kind === "text" && choices.oneIn(3));
    const { spell } = KEY_KINDS[isUuid ? "uuid" : kind];
    const types = KEY_TYPES.filter((type) =>
      /text|char/.test(type) || isUuid === (type === "uuid")
    );
    const [parentType, childType] = [choices.pick(types), choices.pick(types)];
    await db.script(`DROP TABLE IF EXISTS parents; DROP TABLE IF EXISTS children;
      CREATE TABLE parents (id integer, link ${parentType});
      CREATE TABLE children (id integer, link ${childType} UNIQUE);
      INSERT INTO parents VALUES (1, '${spell(5)}'), (2, '${spell(6)}'), (3, NULL);
      INSERT INTO children VALUES (8, '${spell(5)}'), (9, '${spell(7)}')`);

    const parents = table("parents", { id: integer(), link: orm[kind]() });
    const link = choices.oneIn(3) ? orm[kind]().unique() : orm[kind]().primaryKey();
    const children = table("children", { id: integer(), link });
    const keys = { from: "link", to: "link" };
    const schema = new Schema({ parents, children }, {
      parents: { first: one("children", keys), all: many("children", keys) },
    });
    const columns = ["id"];
    const relation = choices.pick(["first", "all"]);
    const read = (session, limit) =>
      schema.find(session, "parents", {
        columns,
        orderBy: [parents.id],
        limit,
        with: { [relation]: { columns } },
        count: { all: true },
      });

    for (const limit of [3, 1, 3]) {
      const remove = db.hook("before", "select", parents, () => {});
      const expected = await outcomeOf(() => read(db, limit));
      remove();

      const label = `seed ${seed}: ${kind} on ${parentType} and ${childType}`;
      assertEquals(await outcomeOf(() => read(db, limit)), expected, label);
      assertEquals(await outcomeOf(() => db.transaction((tx) => read(tx, limit))), expected, label);
    }
  }
});

const authors = table("authors", { id: integer().primaryKey(), name: text() });
const books = table("books", { id: integer().primaryKey(), authorId: integer(), title: text() });
const newSchema = () =>
  new Schema({ authors, books }, {
    authors: { books: many("books", { from: "id", to: "authorId" }) },
    books: { author: one("authors", { from: "authorId", to: "id" }) },
  });

const ADA = { id: 1, name: "Ada" };
const BOB = { id: 2, name: "Bob" };
const WITH_AUTHOR = { with: { author: true } };
/** The author of a single book is joined. */
const ONE_WITH_AUTHOR = { ...WITH_AUTHOR, limit: 1 };

async function addBooks(db) {
  await db.createTables(authors, books);
  await db.insert(authors).values([ADA, BOB]).run();
  await db.insert(books).values([
    { id: 1, authorId: 1, title: "Tea" },
    { id: 2, authorId: 1, title: "Milk" },
    { id: 3, authorId: 2, title: "Rye" },
  ]).run();
}

loggedTest("A second caller gets the first one's plan, but not its values", async (db, sent) => {
  await addBooks(db);
  const schema = newSchema();
  const read = (title, name) =>
    schema.find(db, "books", {
      columns: ["id"],
      where: eq(books.title, title),
      with: { author: { where: eq(authors.name, name) } },
    });
  assertEquals(await read("Tea", "Ada"), [{ id: 1, author: ADA }]);

  sent();
  using plans = countPlans();
  assertEquals(await Promise.all([read("Rye", "Bob"), read("Rye", "Ada")]), [
    [{ id: 3, author: BOB }],
    [{ id: 3, author: null }],
  ]);
  assertEquals(plans.written, 0);
  assertEquals(sent().length, db.dialect.name === "sqlite" ? 4 : 2);
});

loggedTest("A hook that is added after planning runs for each table and caller", async (db) => {
  await addBooks(db);
  const schema = newSchema();
  const prepared = schema.prepare(db, "books", { where: eq(books.id, 1), with: { author: true } });
  assertEquals((await prepared.first()).author, ADA);

  let user;
  const remove = db.hook("after", "select", authors, ({ rows }) => {
    for (const row of rows) row.name = `${row.name} for ${user}`;
  });
  for (user of ["Cy", "Di"]) assertEquals((await prepared.first()).author.name, `Ada for ${user}`);

  remove();
  assertEquals((await prepared.first()).author, ADA);
});

loggedTest("A key that is unique only in the model repeats no parent", async (db, sent) => {
  await db.script(`CREATE TABLE authors (id integer, name text);
    INSERT INTO authors VALUES (1, 'Ada'), (1, 'Ann'), (2, 'Bob')`);
  await db.createTables(books);
  await db.insert(books).values([{ id: 1 }, { id: 2 }]).run();
  const schema = new Schema({ authors, books }, {
    books: { author: one("authors", { from: "id", to: "id" }) },
  });
  const options = { columns: ["id"], with: { author: true }, orderBy: [books.id], limit: 2 };

  for (const isJoined of [true, false]) {
    sent();
    const rows = await schema.find(db, "books", options);
    assertEquals(rows, [{ id: 1, author: ADA }, { id: 2, author: BOB }]);
    assertEquals(sent().map((text) => text.includes("LEFT JOIN")), [isJoined, false]);
  }
});

loggedTest("A relation's table is not needed where there are no parents", async (db) => {
  await db.createTables(books);
  const read = (session) => newSchema().find(session, "books", { with: { author: true } });
  assertEquals([await read(db), await db.transaction(read)], [[], []]);

  await db.insert(books).values({ authorId: 1 }).run();
  assertEquals((await assertRejects(() => read(db))).code, "missing_table");
});

loggedTest("Relations are read for any number of parents", async (db) => {
  await db.createTables(authors, books);
  const ids = Array.from({ length: 5_001 }, (_, index) => index + 1);
  await db.insert(authors).values(ids.map((id) => ({ id }))).run();
  await db.insert(books).values(ids.map((id) => ({ id, authorId: id }))).run();

  const prepared = newSchema().prepare(db, "authors", {
    with: { books: { with: { author: true } } },
    orderBy: [authors.id],
    limit: placeholder("limit"),
  });
  for (const limit of [1_000, 1_001, 5_000, 5_001]) {
    const rows = await prepared.find({ limit });
    assertEquals(rows.map(({ books }) => books[0].author.id), ids.slice(0, limit));
  }
}, postgresTest);

loggedTest("`Schema.prepare()` checks and copies its options", async (db) => {
  await addBooks(db);
  const schema = newSchema();
  for (
    const wrong of [{ wher: 1 }, { with: { nothing: true } }, { with: { books: { omit: ["x"] } } }]
  ) {
    assertEquals(assertThrows(() => schema.prepare(db, "authors", wrong)).code, "bad_query");
  }

  const options = {
    where: eq(authors.id, placeholder("id")),
    with: { books: { columns: ["id"] } },
  };
  const byId = schema.prepare(db, "authors", options);
  options.with.books.columns.push("title");
  assertEquals(await byId.find({ id: 2 }), [{ ...BOB, books: [{ id: 3 }] }]);

  const codeOf = async (read) => (await assertRejects(read)).code;
  assertEquals(await codeOf(() => byId.firstOrThrow({ id: 3 })), "not_found");
  assertEquals(await codeOf(() => byId.find()), "bad_query");
  assertEquals(
    await codeOf(() => byId.find({ id: 1 }, { signal: AbortSignal.abort() })),
    "aborted",
  );
});

loggedTest("A relation is found after its key's column has become text", async (db) => {
  await addBooks(db);
  const schema = newSchema();
  const read = () =>
    schema.first(db, "books", { columns: ["id"], where: eq(books.id, 3), with: { author: true } });
  assertEquals(await read(), { id: 3, author: BOB });

  await db.script(`DROP TABLE authors; CREATE TABLE authors (id text, name text);
    INSERT INTO authors VALUES ('2', 'Bob')`);
  for (let call = 0; call < 3; call++) assertEquals(await read(), { id: 3, author: BOB });
});

loggedTest("A key that is stored as text is compared as its model reads it", async (db) => {
  await db.script(`CREATE TABLE authors (id text, name text);
    CREATE TABLE books (id integer, "authorId" text, title text);
    INSERT INTO authors VALUES ('2', 'Bob'); INSERT INTO books VALUES (1, '02', 'Rye')`);
  const read = (session) => outcomeOf(() => newSchema().find(session, "books", WITH_AUTHOR));

  const planned = await read(db);
  db.hook("before", "select", books, () => {});
  assertEquals(planned, await read(db));
});

loggedTest(
  "A relation with a condition is not joined, and a count stays apart",
  async (db, sent) => {
    await addBooks(db);
    const schema = newSchema();
    const where = schema.some("authors", "books", eq(books.title, "Rye"));

    sent();
    const rows = await schema.find(db, "books", {
      with: { author: { where } },
      orderBy: [books.id],
    });
    assertEquals(rows.map(({ author }) => author), [null, null, BOB]);
    assertEquals(sent().filter((text) => text.includes("LEFT JOIN")), []);

    await schema.find(db, "books", { with: { author: { count: { books: true } } }, limit: 1 });
    assertEquals(sent().map((text) => text.includes("GROUP BY")), [false, true]);
  },
);

serverTest("A function with an effect runs once, even if a relation fails", async () => {
  await using db = orm.open(await cluster.createDatabase());
  await addBooks(db);
  await db.script("CREATE SEQUENCE calls");

  const read = newSchema().find(db, "authors", {
    where: orm.sql`nextval('calls') > 0`,
    with: { books: { where: orm.sql`1 / (${books.id} - 1) > 0` } },
  });
  assertEquals((await assertRejects(() => read)).sqlState, "22012");
  assertEquals(await db.query(orm.sql`SELECT last_value::int AS calls FROM calls`), [{ calls: 2 }]);
});

/** Returns, for two reads that time out, whether each of their statements had a join. */
async function joinsUntilTimeout(options, sqlState, settings) {
  const url = await cluster.createDatabase();
  await using owner = orm.open(url);
  await addBooks(owner);

  const texts = [];
  const schema = newSchema();
  await using limited = orm.open(url, {
    postgres: { settings },
    log: ({ text }) => texts.push(text),
  });
  const read = async () => {
    const error = await assertRejects(() => schema.find(limited, "books", options));
    assertEquals(error.sqlState, sqlState);
    return texts.splice(0).map((text) => text.includes("LEFT JOIN"));
  };

  return await owner.transaction(async (tx) => {
    if (settings.lock_timeout) await tx.run(orm.sql`LOCK TABLE books`);
    return [await read(), await read()];
  });
}

serverTest("A read that times out is repeated once, and later ones are separate", async () => {
  const where = orm.sql`(WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i FROM n)
    SELECT count(*) FROM n) > 0`;
  const settings = { statement_timeout: "200" };
  const joins = await joinsUntilTimeout({ ...ONE_WITH_AUTHOR, where }, "57014", settings);
  assertEquals(joins, [[true, false], [false]]);
});

/** Keeps the errors that a read reports to the log and to its trace. */
class Reports {
  statements = 0;
  errors = [];
  #tracer = new Tracer({
    exporter: { export: ({ name, error }) => name !== "read" && this.#note("span", error) },
  });

  log = ({ level, error }) => {
    this.statements++;
    this.#note("log", error ?? (level === "error" ? level : undefined));
  };

  #note(place, error) {
    if (error !== undefined) this.errors.push(place);
  }

  /** Returns the rows or the error's code, the number of statements, and where errors went. */
  async of(read) {
    this.statements = 0;
    const outcome = await this.#tracer.run("read", read).catch((e) => e.sqlState ?? e.code);
    return [outcome, this.statements, this.errors.splice(0).sort()];
  }
}

const TEA = [{ id: 1, authorId: 1, title: "Tea", author: ADA }];
const readTea = (schema, db, options) =>
  schema.find(db, "books", { ...ONE_WITH_AUTHOR, where: eq(books.id, 1), ...options });

/** Creates a database in which a combined statement never ends. `handler` is for its cancellation. */
async function createStalling(handler = "RAISE") {
  const url = await cluster.createDatabase();
  await using owner = orm.open(url);
  await addBooks(owner);
  await owner.script(`CREATE FUNCTION stall() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
      IF current_query() LIKE 'WITH%' THEN PERFORM pg_sleep(600); END IF;
      RETURN true;
    EXCEPTION WHEN query_canceled THEN ${handler}; END $$;
    ALTER TABLE books RENAME TO stored;
    CREATE VIEW books AS SELECT * FROM stored WHERE stall()`);
  return url;
}

const IN_GERMAN = "RAISE query_canceled USING MESSAGE = 'Abgebrochen'";
/** Far more than a separate statement takes on a busy machine. */
const LIMIT_MS = 4_000;

postgresTest("A limit for each statement does not end a read of several", async () => {
  const onServer = { postgres: { settings: { statement_timeout: String(LIMIT_MS) } } };
  const onClient = { postgres: { queryTimeoutMs: LIMIT_MS } };
  const [url, germanUrl] = [await createStalling(), await createStalling(IN_GERMAN)];
  const cases = [
    { url, limit: { timeoutMs: LIMIT_MS } },
    { url, limit: onClient },
    { url, limit: onClient, call: { timeoutMs: 600_000, signal: new AbortController().signal } },
    { url, limit: onServer },
    { url: germanUrl, limit: onServer, statements: 4 },
  ];

  await Promise.all(cases.map(async ({ url, limit, call, statements = 3 }) => {
    const [schema, reports] = [newSchema(), new Reports()];
    await using db = orm.open(url, { ...limit, log: reports.log });
    const read = () => reports.of(() => readTea(schema, db, call));
    assertEquals([await read(), await read()], [[TEA, statements, []], [TEA, 2, []]]);
  }));
});

postgresTest("A call's deadline, its signal and an operator end a combined read", async () => {
  for (const handler of ["RAISE", IN_GERMAN]) {
    const url = await createStalling(handler);
    const reports = new Reports();
    await using operator = orm.open(url);
    await using db = orm.open(url, { log: reports.log });
    const read = (options) => reports.of(() => readTea(newSchema(), db, options));
    const sleepers = orm.sql`FROM pg_stat_activity
      WHERE datname = current_database() AND wait_event = 'PgSleep'`;
    const untilStalled = () =>
      until(async () => (await operator.query(orm.sql`SELECT 1 ${sleepers}`)).length > 0);

    const cancelled = read();
    await untilStalled();
    await operator.query(orm.sql`SELECT pg_cancel_backend(pid) ${sleepers}`);
    assertEquals((await cancelled)[0], "57014");

    const controller = new AbortController();
    const aborted = read({ signal: controller.signal });
    await untilStalled();
    controller.abort(new DOMException("Late", "TimeoutError"));
    assertEquals((await aborted).slice(1), [1, ["log", "span"]]);

    const [code] = await read({ timeoutMs: 50 });
    assert(["aborted", "unknown_outcome"].includes(code), code);
  }
});

Deno.test("Only the separate statement reports the error of a read", async () => {
  for (const url of ["sqlite::memory:", "engine::memory:"]) {
    const reports = new Reports();
    await using db = orm.open(url, { log: reports.log });
    await db.createTables(books);
    await db.insert(books).values({ id: 1, authorId: 1 }).run();

    const [, statements, errors] = await reports.of(() => readTea(newSchema(), db));
    assertEquals([statements, errors], [3, ["log", "span"]]);
  }
});

serverTest("`lock_timeout` ends a combined read, and the plan is kept", async () => {
  const joins = await joinsUntilTimeout(ONE_WITH_AUTHOR, "55P03", { lock_timeout: "50" });
  assertEquals(joins, [[true], [true]]);
});

/** The number of statements for a joined relation and one to many rows. */
async function countStatements(url) {
  let statements = 0;
  await using db = orm.open(url, { log: () => statements++ });
  await addBooks(db);

  statements = 0;
  await newSchema().find(db, "books", { with: { author: { with: { books: true } } }, limit: 1 });
  return statements;
}

serverTest("A server gets one statement", async () => {
  assertEquals(await countStatements(await cluster.createDatabase()), 1);
});

Deno.test("The engine in this process gets only joins", async () => {
  assertEquals(await countStatements("engine::memory:"), 2);
});

pooledTest("Statements that cannot stay prepared are separate", async (url) => {
  assertEquals(await countStatements(url), 3);
});

postgresTest(
  "A combined statement stays prepared, until a compared column is retyped",
  async () => {
    const url = await cluster.createDatabase();
    await using db = orm.open(url, { maxConnections: 1 });
    await using other = orm.open(url);
    await addBooks(db);
    const schema = newSchema();
    const read = (name) =>
      schema.find(db, "authors", { where: eq(authors.name, name), with: { books: true } });

    // A statement expires after a second, so the loop waits for two runs of the same one.
    const runs = orm.sql`SELECT max(generic_plans + custom_plans)::int AS runs
    FROM pg_prepared_statements WHERE statement LIKE 'WITH%'`;
    let attempts = 0;
    do {
      assertEquals((await read("Ada")).length, 1);
      assert(++attempts < 100, "The statement is parsed for each call");
    } while ((await db.query(runs))[0].runs < 3);

    assertEquals(await read("ADA"), []);
    await other.script("CREATE EXTENSION citext; ALTER TABLE authors ALTER name TYPE citext");
    assertEquals((await read("ADA")).length, 1);
  },
);
