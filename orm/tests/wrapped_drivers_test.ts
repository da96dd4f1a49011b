// @ts-nocheck: tests need no type annotations
/** A program's driver, wrapper or subclass may have any names, and sees each of its statements. */
import { assertEquals } from "@std/assert";
import * as orm from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { PostgresConnection, PostgresPool } from "../postgres/mod.ts";

const TABLES = `CREATE TABLE users (id int PRIMARY KEY, boss int);
  CREATE TABLE notes (id int PRIMARY KEY, author int);
  INSERT INTO users VALUES (1, NULL)`;
const ROWS = [{ id: 1, boss: null, notes: [] }];

function schemaOf(Schema = orm.Schema) {
  const { integer, many, one, table } = orm;
  const users = table("users", { id: integer().primaryKey(), boss: integer() });
  const notes = table("notes", { id: integer().primaryKey(), author: integer() });
  return new Schema({ users, notes }, {
    users: {
      notes: many("notes", { from: "id", to: "author" }),
      order: one("notes", { from: "boss", to: "id" }),
    },
  });
}

/** Returns the members of a minimal driver or session, which note each statement and pass it on. */
function membersOf(inner, wrap, note) {
  return {
    dialect: inner.dialect,
    execute: ({ text, parameters }, options) =>
      inner.execute({ text: note(text), parameters }, options),
    script: (text, ...rest) => inner.script(note(text), ...rest),
    acquire: async (signal) => wrap(await inner.acquire(signal), note),
    release: () => inner.release(),
    close: () => inner.close(),
  };
}

const WRAPPERS = {
  "answers every name": function wrap(inner, note) {
    const members = membersOf(inner, wrap, note);
    return new Proxy({}, {
      get: (_, name) => name === "then" ? undefined : members[name] ?? (() => {}),
    });
  },
  "forwards every other name": function wrap(inner, note) {
    const members = membersOf(inner, wrap, note);
    return new Proxy(inner, { get: (_, name) => members[name] ?? inner[name]?.bind?.(inner) });
  },
  "spreads ours and has names of its own": function wrap(inner, note) {
    const own = { transact() {}, actAs() {}, combining: "all" };
    return { ...inner, ...membersOf(inner, wrap, note), ...own };
  },
  "replaces methods of ours": function wrap(inner, note) {
    const { execute, script, acquire } = inner;
    inner.execute = (query, options) =>
      execute.call(inner, { ...query, text: note(query.text) }, options);
    if (script) inner.script = (text, ...rest) => script.call(inner, note(text), ...rest);
    if (acquire) inner.acquire = async (signal) => wrap(await acquire.call(inner, signal), note);
    return inner;
  },
};

for (const [name, wrap] of Object.entries(WRAPPERS)) {
  postgresTest(`a driver that ${name} gets each statement`, async () => {
    const commands = [];
    const note = (text) => {
      commands.push(text.split(" ")[0]);
      return text;
    };
    const driver = new orm.PostgresDriver(await cluster.createDatabase(), orm.postgresDialect);
    await using db = new orm.Database(wrap(driver, note));
    await db.script(TABLES);

    commands.length = 0;
    const rows = await schemaOf().find(db, "users", { with: { notes: true } });
    assertEquals(rows, ROWS);
    assertEquals(await db.transaction(() => "done"), "done");
    assertEquals(commands, ["SELECT", "SELECT", "BEGIN", "COMMIT"]);
  });
}

postgresTest("a patched `script()` of `PostgresConnection` gets each `BEGIN`", async () => {
  const url = await cluster.createDatabase();
  await using db = orm.open(url, { maxConnections: 1 });
  await using pool = new PostgresPool(url, { max: 1 });

  const commands = [];
  const { prototype } = PostgresConnection;
  const { script } = prototype;
  prototype.script = function (text, ...rest) {
    commands.push(text);
    return script.call(this, text, ...rest);
  };
  try {
    for (let round = 0; round < 3; round++) {
      await db.transaction(() => {});
      await pool.begin(() => {});
    }
  } finally {
    prototype.script = script;
  }
  assertEquals(commands, Array(6).fill(["BEGIN", "COMMIT"]).flat());
});

postgresTest("the members that a subclass has added are never used", async () => {
  const used = [];
  const extend = (Base) => {
    class Own extends Base {}
    for (const name of ["actAs", "combining", "prepare", "transact", "keepsStatements"]) {
      Object.defineProperty(Own.prototype, name, { get: () => used.push(name) });
    }
    return Own;
  };

  const url = await cluster.createDatabase();
  const driver = new (extend(orm.PostgresDriver))(url, orm.postgresDialect);
  await using db = new (extend(orm.Database))(driver);
  await db.script(TABLES);
  const schema = schemaOf(extend(orm.Schema));
  const read = (session) => schema.find(session, "users", { with: { notes: true } });
  assertEquals(await read(db), ROWS);
  assertEquals(await db.transaction(read), ROWS);
  assertEquals(used, []);
});

postgresTest("a subclass of `Database` can send a read to a transaction", async () => {
  let current;
  class Ambient extends orm.Database {
    execute(...given) {
      return current.execute(...given);
    }
  }

  await using db = new Ambient(
    new orm.PostgresDriver(await cluster.createDatabase(), orm.postgresDialect),
  );
  await db.script("CREATE TABLE users (id int, boss int)");
  assertEquals(
    await db.transaction(async (tx) => {
      current = tx;
      const rows = await schemaOf().find(db, "users", { with: { notes: true } });
      return [rows, await tx.query(orm.sql`SHOW lock_timeout`)];
    }),
    [[], [{ lock_timeout: "0" }]],
  );
});
