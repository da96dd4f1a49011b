// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
// A program's driver, wrapper or subclass may have any names, and sees each of its statements.
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { acrossReleases } from "./releases.ts";

const same = (result) => ({ "0.5.0": result, now: result });

const TABLES = `CREATE TABLE users (id int PRIMARY KEY, boss int);
  CREATE TABLE notes (id int PRIMARY KEY, author int);
  INSERT INTO users VALUES (1, NULL)`;
const ROWS = [{ id: 1, boss: null, notes: [] }];

function schemaOf({ integer, many, one, Schema, table }) {
  const users = table("users", { id: integer().primaryKey(), boss: integer() });
  const notes = table("notes", { id: integer().primaryKey(), author: integer() });
  return new Schema({ users, notes }, {
    users: {
      notes: many("notes", { from: "id", to: "author" }),
      order: one("notes", { from: "boss", to: "id" }),
    },
  });
}

/** Returns the members of a 0.5.0 driver or session, which note each statement and pass it on. */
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
  acrossReleases(
    `a driver that ${name} gets each statement`,
    same([ROWS, "done", ["SELECT", "SELECT", "BEGIN", "COMMIT"]]),
    async (release) => {
      const orm = await release.load("orm");
      const commands = [];
      const note = (text) => {
        commands.push(text.split(" ")[0]);
        return text;
      };
      const driver = new orm.PostgresDriver(await cluster.createDatabase(), orm.postgresDialect);
      await using db = new orm.Database(wrap(driver, note));
      await db.script(TABLES);

      commands.length = 0;
      const rows = await schemaOf(orm).find(db, "users", { with: { notes: true } });
      return [rows, await db.transaction(() => "done"), commands];
    },
    postgresTest,
  );
}

acrossReleases(
  "a patched `script()` of `PostgresConnection` gets each `BEGIN`",
  same(Array(6).fill(["BEGIN", "COMMIT"]).flat()),
  async (release) => {
    const orm = await release.load("orm");
    const { PostgresConnection: { prototype }, PostgresPool } = await release.load("orm/postgres");
    const url = await cluster.createDatabase();
    await using db = orm.open(url, { maxConnections: 1 });
    await using pool = new PostgresPool(url, { max: 1 });

    const commands = [];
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
    return commands;
  },
  postgresTest,
);

acrossReleases(
  "the members that a subclass has added are never used",
  same([ROWS, ROWS, []]),
  async (release) => {
    const orm = await release.load("orm");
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
    const schema = schemaOf({ ...orm, Schema: extend(orm.Schema) });
    const read = (session) => schema.find(session, "users", { with: { notes: true } });
    return [await read(db), await db.transaction(read), used];
  },
  postgresTest,
);

acrossReleases(
  "a subclass of `Database` can send a read to a transaction",
  same([[], [{ lock_timeout: "0" }]]),
  async (release) => {
    const orm = await release.load("orm");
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
    return await db.transaction(async (tx) => {
      current = tx;
      const rows = await schemaOf(orm).find(db, "users", { with: { notes: true } });
      return [rows, await tx.query(orm.sql`SHOW lock_timeout`)];
    });
  },
  postgresTest,
);
