// @ts-nocheck: tests need no type annotations
/** A migration does not hand a role a view that shows it the rows which its policies hide. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../../mod.ts";
import { migrateDown, migrationStatus, pushSchema } from "../../migrations.ts";
import { DatabaseError, open, sql, table, text } from "../../mod.ts";
import { generateMigration, migrateUp } from "../../migrations.ts";
import { cluster, postgresTest, serverTest } from "../../postgres/_test_cluster.ts";
import { pooledTest } from "../../postgres/_test_pooled.ts";

const plain = table("notes", { tenant: text() });
const guarded = table("notes", { tenant: text() }, (t) => ({
  policies: [orm.policy("own", { using: orm.matchesSetting(t.tenant, "app.tenant") })],
}));

const ROLE =
  `DO $$ BEGIN CREATE ROLE view_reader; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
  INSERT INTO notes VALUES ('red'), ('blue');
  GRANT SELECT ON notes TO view_reader;`;
const START = {
  name: "0001_start",
  up: `CREATE TABLE notes (tenant text); ${ROLE}
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes USING (tenant = current_setting('app.tenant', true));`,
};
const VIEW = "CREATE VIEW listed AS SELECT * FROM notes;";
const MATERIALIZED = "CREATE MATERIALIZED VIEW listed AS SELECT * FROM notes;";
const GRANT = "GRANT SELECT ON listed TO view_reader;";
const INVOKER = "ALTER VIEW listed SET (security_invoker = true);";
const LOSS = "guard listed: bypasses the policies of notes";

/** The number of rows that the tenant `red` gets from the view, or the code of its error. */
function seenByRed(db) {
  const red = db.actAs({ role: "view_reader", settings: { "app.tenant": "red" } });
  return red.query(sql`SELECT tenant FROM listed`).then(({ length }) => length, ({ code }) => code);
}

postgresTest("a hand-written view cannot bypass the policy of another branch", async () => {
  for (const title of ["a_view", "z_view"]) {
    await using db = open(await cluster.createDatabase());
    const first = await generateMigration([], [plain], "start", {}, db);
    const start = { ...first, up: first.up + ROLE };
    const guard = await generateMigration([start], [guarded], "guard", {}, db);
    const branches = [guard, { name: `0002_${title}`, up: VIEW + GRANT }];
    const history = [start, ...branches.sort((a, b) => a.name.localeCompare(b.name))];

    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await migrateUp(db, [...history, { name: "0003_invoker", up: INVOKER }]);
    assertEquals(await seenByRed(db), 1);
  }
});

serverTest("a migration needs consent for a view that bypasses policies", async () => {
  const inner = "CREATE VIEW inner_view AS SELECT * FROM notes;";
  const texts = [
    VIEW + GRANT,
    MATERIALIZED + GRANT,
    `${VIEW} GRANT SELECT (tenant) ON listed TO PUBLIC;`,
    `${inner} CREATE VIEW listed AS SELECT * FROM inner_view; ${GRANT}`,
    `${inner} ALTER VIEW inner_view SET (security_invoker = true);
      CREATE MATERIALIZED VIEW listed AS SELECT * FROM inner_view; ${GRANT}`,
    `-- no transaction\n${VIEW}${GRANT}`,
  ];
  for (const up of texts) {
    await using db = open(await cluster.createDatabase());
    const history = [START, { name: "0002_view", up }];
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertEquals(typeof await seenByRed(db), "string", up);

    await migrateUp(db, history, { allowLoss: [LOSS], resume: true });
    assertEquals(await seenByRed(db), 2, up);
    await migrateUp(db, [...history, { name: "0003_more", up: "CREATE TABLE more (n int);" }]);
  }
});

serverTest("a view needs no consent if it is safe, private or says what it does", async () => {
  const cases = [
    [VIEW, "denied"],
    [MATERIALIZED, "denied"],
    [VIEW + GRANT + INVOKER, 1],
    [VIEW + GRANT + INVOKER.replace("true", "false"), 2],
  ];
  for (const [up, seen] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [START, { name: "0002_view", up }]);
    assertEquals(await seenByRed(db), seen, up);
  }
});

postgresTest("`pushSchema()` needs consent for a policy that a view would bypass", async () => {
  await using db = open(await cluster.createDatabase());
  await pushSchema(db, [plain]);
  await db.script(ROLE + MATERIALIZED + GRANT);
  await assertRejects(() => pushSchema(db, [guarded]), DatabaseError, LOSS);
  await pushSchema(db, [guarded], { allowLoss: [LOSS] });
});

postgresTest("a view cannot bypass policies through a partition, a child or a parent", async () => {
  const partitioned = {
    ...START,
    up: START.up.replace(
      "(tenant text);",
      `(tenant text) PARTITION BY LIST (tenant);
      CREATE TABLE middle PARTITION OF notes DEFAULT PARTITION BY LIST (tenant);
      CREATE TABLE other PARTITION OF middle DEFAULT;`,
    ),
  };
  const view = VIEW.replace("notes", "other") + GRANT;
  const apart = { ...START, up: `${START.up} CREATE TABLE other (tenant text); ${view}` };
  const cases = [
    [partitioned, view],
    [START, `CREATE TABLE other () INHERITS (notes); ${view}`],
    [apart, "ALTER TABLE other INHERIT notes;"],
    [apart, "ALTER TABLE notes INHERIT other;"],
    [
      {
        ...partitioned,
        up: `${partitioned.up} ALTER TABLE middle DETACH PARTITION other; ${view}`,
      },
      "ALTER TABLE middle ATTACH PARTITION other DEFAULT;",
    ],
  ];
  for (const [start, up] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [start]);
    const history = [start, { name: "0002_view", up }];
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await migrateUp(db, [...history, { name: "0003_invoker", up: INVOKER }]);
    assertEquals(await seenByRed(db), "denied", up);
  }
});

const PARTITIONED = {
  ...START,
  up: START.up.replace(
    "(tenant text);",
    `(tenant text) PARTITION BY LIST (tenant);
    CREATE TABLE listed PARTITION OF notes DEFAULT;`,
  ),
};
const GRANT_ALL = "GRANT SELECT ON ALL TABLES IN SCHEMA public TO view_reader;";

serverTest("a grant cannot bypass policies through a partition, a child or a parent", async () => {
  const child = "CREATE TABLE listed () INHERITS (notes);";
  const opener = `CREATE FUNCTION open_up() RETURNS void LANGUAGE plpgsql AS 'BEGIN ${GRANT} END';`;
  const unguarded = PARTITIONED.up.replace("ENABLE", "DISABLE") + GRANT;
  const cases = [
    [PARTITIONED, GRANT],
    [PARTITIONED, GRANT_ALL],
    [PARTITIONED, "GRANT SELECT (tenant) ON listed TO PUBLIC;"],
    [{ ...START, up: unguarded }, "ALTER TABLE notes ENABLE ROW LEVEL SECURITY;"],
    [{ ...PARTITIONED, up: PARTITIONED.up + opener }, "SELECT open_up();"],
    [START, child + GRANT],
    [START, `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO view_reader; ${child}`],
    [START, `CREATE TABLE listed (tenant text); ALTER TABLE notes INHERIT listed; ${GRANT}`],
  ];
  for (const [start, up] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [start]);
    const history = [start, { name: "0002_grant", up }];
    const { message } = await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertStringIncludes(message, "Revoke the grants on the partition");

    await migrateUp(db, history, { allowLoss: [LOSS] });
    await migrateUp(db, [...history, { name: "0003_again", up: COLUMN }]);
  }
});

serverTest("a partition needs no consent once it is revoked or guarded", async () => {
  const cases = [
    ["REVOKE ALL ON listed FROM view_reader;", "denied"],
    ["REVOKE ALL ON ALL TABLES IN SCHEMA public FROM view_reader;", "denied"],
    ["ALTER TABLE listed ENABLE ROW LEVEL SECURITY;", 0],
    ["DROP TABLE listed;", "missing_table"],
  ];
  for (const [mend, seen] of cases) {
    for (const texts of [[GRANT_ALL + mend], [GRANT_ALL, mend]]) {
      await using db = open(await cluster.createDatabase());
      const steps = texts.map((up, at) => ({ name: `000${at + 2}_step`, up }));
      await migrateUp(db, [PARTITIONED, ...steps]);
      assertEquals(await seenByRed(db), seen, mend);
    }
  }
});

const REVOKE = "REVOKE ALL ON listed FROM view_reader;";
const ALONE = "-- no transaction\n";
const INDEX = "CREATE TABLE more (n int); CREATE INDEX CONCURRENTLY more_n ON more (n);";
const historyOf = (...texts) => [
  PARTITIONED,
  ...texts.map((up, at) => ({ name: `000${at + 2}_step`, up })),
];

postgresTest("a bypass is never committed while it waits for a later statement", async () => {
  const seeming = "REVOKE ALL ON listed FROM PUBLIC;";
  const failing = "SELECT 1 / 0;";
  const label = "ALTER TYPE mood ADD VALUE 'sad';\nSELECT 'sad'::mood;";
  const cases = [
    [[GRANT, failing + REVOKE], "division by zero"],
    [[GRANT, "SELECT 1;", failing, REVOKE], "division by zero"],
    [[GRANT, ALONE + failing + REVOKE], "division by zero"],
    [[GRANT, `SELECT 1; COMMIT AND CHAIN; ${failing}${REVOKE}`], "division by zero"],
    [[ALONE + GRANT, failing + REVOKE], "division by zero"],
    [[`${GRANT} COMMIT; ${failing}${REVOKE}`], "division by zero"],
    [[`CREATE PROCEDURE p() LANGUAGE plpgsql AS 'BEGIN ${GRANT} END';`, `${ALONE}CALL p();`], LOSS],
    [[GRANT, seeming], LOSS],
    [[GRANT, ALONE + seeming], LOSS],
    [[GRANT, ALONE + seeming + INDEX], LOSS],
    [[GRANT, `SELECT 1; ROLLBACK; ${REVOKE}`], LOSS],
    [[GRANT, `${ALONE} DO $$ BEGIN COMMIT; END $$;`, REVOKE], LOSS],
    [["CREATE TYPE mood AS ENUM ('glad');", GRANT, label + failing, REVOKE], ""],
  ];
  for (const [texts, message] of cases) {
    await using db = open(await cluster.createDatabase());
    await migrateUp(db, [PARTITIONED]);
    const reported = [];
    const options = { resume: true, onMigration: (name) => reported.push(name) };
    for (let run = 0; run < 2; run++) {
      await assertRejects(() => migrateUp(db, historyOf(...texts), options), Error, message);
      assertEquals(await seenByRed(db), "denied", texts.join());
    }
    const status = await migrationStatus(db, historyOf(...texts));
    const applied = status.filter(({ state }) => state === "applied").map(({ name }) => name);
    assertEquals(reported, applied.slice(1));
  }
});

serverTest("a history that opens and closes a bypass replays on a fresh database", async () => {
  const deferred = `CREATE TABLE tree (id int PRIMARY KEY,
    parent int REFERENCES tree DEFERRABLE INITIALLY DEFERRED); INSERT INTO tree VALUES (1, 1);`;
  const cases = [
    [ALONE + GRANT + REVOKE + INDEX],
    [`${GRANT} COMMIT; BEGIN; ${REVOKE} COMMIT; ${INDEX}`],
    [GRANT, ALONE + REVOKE + INDEX],
    [GRANT, ALONE + INDEX, REVOKE],
    [ALONE + GRANT, ALONE, "SELECT 1; COMMIT;", REVOKE],
    [`${GRANT} SET LOCAL ROLE view_reader; COMMIT; ${REVOKE}`],
    [`${GRANT} SET LOCAL TIME ZONE 'Asia/Tokyo';`, "SET row_security = off;", REVOKE],
    [
      deferred + GRANT,
      "ALTER TABLE tree ADD n int; INSERT INTO tree VALUES (2, 3); INSERT INTO tree VALUES (3, 3);",
      REVOKE,
    ],
  ];
  const settings = sql`SELECT current_setting('row_security') a, current_setting('timezone') b`;
  for (const texts of cases) {
    await using db = open(await cluster.createDatabase(), { maxConnections: 1 });
    const before = await db.query(settings);
    const history = historyOf(...texts);
    assertEquals(await migrateUp(db, history), history.map(({ name }) => name));
    assertEquals(await migrateUp(db, history), []);
    assertEquals(await seenByRed(db), "denied", texts.join());
    assertEquals(await db.query(settings), before);
  }
});

pooledTest("a bypass that waits for its end survives the pooler's change of locks", async (url) => {
  await using db = open(url);
  const history = historyOf(GRANT, ALONE + REVOKE + INDEX);
  const reported = [];
  const done = await migrateUp(db, history, { onMigration: (name) => reported.push(name) });
  assertEquals(done, history.map(({ name }) => name));
  assertEquals(reported, done);
  assertEquals(await seenByRed(db), "denied");
});

serverTest("a bypass must be closed before a statement that needs a commit", async () => {
  await using db = open(await cluster.createDatabase());
  await migrateUp(db, [PARTITIONED]);
  const late = historyOf(ALONE + GRANT + INDEX + REVOKE);
  await assertRejects(() => migrateUp(db, late), DatabaseError, "Move the statement that closes");
  assertEquals(await seenByRed(db), "denied");

  await migrateUp(db, historyOf(ALONE + GRANT + REVOKE + INDEX), { resume: true });
  assertEquals(await seenByRed(db), "denied");
});

postgresTest("a deferred trigger cannot open a bypass", async () => {
  const trigger = `CREATE TABLE events (n int);
    CREATE FUNCTION open_up() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ${GRANT} RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER late AFTER INSERT ON events DEFERRABLE INITIALLY DEFERRED
      FOR EACH ROW EXECUTE FUNCTION open_up();`;
  const insert = "INSERT INTO events VALUES (1);";
  for (const up of [insert, ALONE + insert, `${insert} COMMIT; SELECT 1;`, insert + REVOKE]) {
    await using db = open(await cluster.createDatabase());
    await assertRejects(() => migrateUp(db, historyOf(trigger, up)), DatabaseError, LOSS);
    assertEquals(await seenByRed(db), "denied", up);
  }
});

serverTest("an accepted bypass needs no further consent when its rights are cut", async () => {
  await using db = open(await cluster.createDatabase());
  const grant = "GRANT SELECT, DELETE ON listed TO view_reader;";
  await migrateUp(db, historyOf(grant), { allowLoss: [LOSS] });
  const history = historyOf(
    grant,
    "REVOKE DELETE ON listed FROM view_reader;",
    `${ALONE}REVOKE ALL ON ALL TABLES IN SCHEMA public FROM PUBLIC;`,
  );
  assertEquals(await migrateUp(db, history), ["0003_step", "0004_step"]);
});

serverTest("`migrateDown()` needs consent to stop where a bypass is open", async () => {
  await using db = open(await cluster.createDatabase());
  const history = [
    PARTITIONED,
    { name: "0002_grant", up: GRANT, down: REVOKE },
    { name: "0003_revoke", up: REVOKE, down: GRANT },
  ];
  await migrateUp(db, history);
  await assertRejects(() => migrateDown(db, history), DatabaseError, LOSS);
  assertEquals(await migrateDown(db, history, { steps: 2 }), ["0003_revoke", "0002_grant"]);
  assertEquals(await seenByRed(db), "denied");
});

const ANALYST = ROLE.split("\n")[0].replace("view_reader", "view_analyst");
const FOR_ANALYST = GRANT.replace("view_reader", "view_analyst");
const FOR_PUBLIC = GRANT.replace("view_reader", "PUBLIC");
const COLUMN = GRANT.replace("SELECT", "SELECT (tenant)");

/** Applies a bypass with consent, and returns the history with further steps. */
async function afterAccepted(db, start, accepted, texts) {
  const history = [start, ...historyOf(ANALYST + accepted, ...texts).slice(1)];
  await migrateUp(db, history.slice(0, 2), { allowLoss: [LOSS] });
  return history;
}

serverTest("an accepted bypass needs consent for a further role or privilege", async () => {
  const cases = [
    [START, MATERIALIZED + FOR_ANALYST, [GRANT_ALL], "denied"],
    [START, MATERIALIZED + FOR_ANALYST, [FOR_PUBLIC], "denied"],
    [START, VIEW + FOR_ANALYST, [`DROP VIEW listed; ${VIEW}${COLUMN}`], "denied"],
    [START, VIEW + FOR_ANALYST, [GRANT, "REVOKE ALL ON listed FROM view_analyst;"], "denied"],
    [START, VIEW + GRANT.replace("SELECT", "INSERT"), [GRANT], "denied"],
    [PARTITIONED, GRANT, [GRANT.replace("SELECT", "DELETE")], 2],
    [PARTITIONED, COLUMN, [GRANT], 2],
  ];
  for (const [start, accepted, texts, seen] of cases) {
    await using db = open(await cluster.createDatabase());
    const history = await afterAccepted(db, start, accepted, texts);
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertEquals(await seenByRed(db), seen, texts.join());

    await migrateUp(db, history, { allowLoss: [LOSS] });
    assertEquals(await seenByRed(db), 2, texts.join());
  }
});

serverTest("an accepted bypass needs consent for a further member of its role", async () => {
  await using db = open(await cluster.createDatabase());
  const role = `member_${crypto.randomUUID().slice(0, 8)}`;
  const join = `CREATE ROLE ${role}; GRANT view_analyst TO ${role};`;
  const texts = [join, REVOKE, `REVOKE view_analyst FROM ${role}; DROP ROLE ${role};`];
  const history = await afterAccepted(db, START, MATERIALIZED + FOR_ANALYST, texts);
  await assertRejects(() => migrateUp(db, history, { steps: 1 }), DatabaseError, role);
  await assertRejects(() => migrateUp(db, history, { steps: 2 }), DatabaseError, role);
  assertEquals((await migrateUp(db, history)).length, 3);
});

serverTest("a routine cannot add a member to the role of an accepted bypass", async () => {
  for (
    const [kind, up] of [["PROCEDURE r()", "CALL r();"], [
      "FUNCTION r() RETURNS void",
      "SELECT r();",
    ]]
  ) {
    await using db = open(await cluster.createDatabase());
    const role = `member_${crypto.randomUUID().slice(0, 8)}`;
    const routine = `CREATE ROLE ${role};
      CREATE ${kind} LANGUAGE plpgsql AS 'BEGIN GRANT view_analyst TO ${role}; END';`;
    const history = await afterAccepted(db, START, MATERIALIZED + FOR_ANALYST + routine, [up]);
    await assertRejects(() => migrateUp(db, history), DatabaseError, role);
  }
});

serverTest("an accepted bypass needs no consent if nobody gains by a step", async () => {
  const cases = [
    [START, VIEW + GRANT, [`DROP VIEW listed; ${VIEW}${GRANT}`]],
    [START, VIEW + FOR_PUBLIC, [`REVOKE ALL ON listed FROM PUBLIC; ${GRANT}`]],
    [START, VIEW + GRANT, [REVOKE + COLUMN]],
    [START, VIEW + FOR_ANALYST, [INVOKER.replace("true", "false") + GRANT]],
    [START, MATERIALIZED + GRANT, [GRANT.replace("SELECT", "ALL")]],
    [PARTITIONED, GRANT, [FOR_PUBLIC, "REVOKE ALL ON listed FROM PUBLIC;"]],
    [PARTITIONED, COLUMN, ["ALTER TABLE notes RENAME tenant TO t;"]],
  ];
  for (const [start, accepted, texts] of cases) {
    await using db = open(await cluster.createDatabase());
    const history = await afterAccepted(db, start, accepted, texts);
    assertEquals((await migrateUp(db, history)).length, texts.length);
  }
});

serverTest("migrations that share a transaction have their own temporary tables", async () => {
  const create = "CREATE TEMP TABLE tmp ON COMMIT DROP AS SELECT 1;";
  const emptied = `CREATE TEMPORARY TABLE IF NOT EXISTS "T t" (n int UNIQUE) ON COMMIT DELETE ROWS;
    INSERT INTO "T t" VALUES (1);`;
  const cases = [
    [create, create, `DO $$ BEGIN ${create} END $$;`, `${create} DROP TABLE tmp;`],
    [`${create} SET ROLE view_reader;`, `SET LOCAL ROLE view_reader; ${create}`, create],
    [emptied, emptied, 'DROP TABLE "T t";'],
    [`${create} COMMIT; CREATE TEMP TABLE tmp (n int); COMMIT; DROP TABLE tmp;`],
  ];
  for (const texts of cases) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf(GRANT, ...texts, REVOKE);
    assertEquals((await migrateUp(db, history)).length, history.length);
  }
});

postgresTest("a failure in a shared transaction names the migrations and the flag", async () => {
  const create = "DO $$ BEGIN EXECUTE 'CREATE TEMP TABLE ' || 'tmp () ON COMMIT DROP'; END $$";
  const cases = [["ALTER TYPE mood ADD VALUE 'sad'", "SELECT 'sad'::mood"], [create, create]];
  for (const [first, second] of cases) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf("CREATE TYPE mood AS ENUM ('glad');", GRANT, first, second, REVOKE);
    const { message } = await assertRejects(() => migrateUp(db, history), DatabaseError);
    const parts = [
      "0003_step opens",
      "Cannot apply migration 0005_step",
      "share a transaction",
      `--allow-loss-of "${LOSS}"`,
    ];
    for (const part of parts) assertStringIncludes(message, part);
    await migrateUp(db, history, { allowLoss: [LOSS] });
    assertEquals(await seenByRed(db), "denied");
  }
});

const committing = (text) => `DO $$ BEGIN ${text} COMMIT; END $$;`;
/** The same statement, in a form that only its effect gives away. */
const computed = (text) => `EXECUTE '${text[0]}' || '${text.slice(1)}';`;

serverTest("a block that commits a bypass is refused", async () => {
  const procedure = `CREATE PROCEDURE p() LANGUAGE plpgsql AS 'BEGIN ${GRANT} COMMIT; END';`;
  const texts = [
    committing(GRANT),
    committing(`EXECUTE format('GRANT SELECT ON %I TO view_reader', 'listed');`),
    committing("ALTER TABLE listed OWNER TO view_reader;"),
    `${procedure} CALL P();`,
  ];
  for (const text of texts) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf(ALONE + text);
    await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    await assertRejects(() => migrateUp(db, history, { resume: true }), DatabaseError, LOSS);
    if (!text.includes("OWNER")) assertEquals(await seenByRed(db), "denied", text);

    await migrateUp(db, history, { resume: true, allowLoss: [LOSS] });
    assertEquals(await seenByRed(db), 2, text);
  }
});

serverTest("a block needs no consent to commit what opens no bypass", async () => {
  const batch = committing("INSERT INTO log VALUES ('grant access to all'); -- GRANT a TO b\n");
  const grant = "GRANT SELECT ON log TO view_reader;";
  const procedure = (name, body) =>
    `CREATE PROCEDURE ${name}() LANGUAGE plpgsql AS 'BEGIN ${body} END'; CALL ${name}();`;
  const cases = [
    [PARTITIONED, batch],
    [PARTITIONED, procedure("a", "COMMIT;") + procedure("b", grant) + "CALL a();"],
    [START, committing(grant)],
  ];
  for (const [start, text] of cases) {
    await using db = open(await cluster.createDatabase());
    const step = { name: "0002_step", up: `${ALONE}CREATE TABLE log (line text); ${text}` };
    assertEquals((await migrateUp(db, [start, step])).length, 2);
  }
});

postgresTest("no run goes on while a killed block's bypass stands", async () => {
  const die = "COMMIT; PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(1);";
  const block = (text) => ALONE + committing(computed(GRANT) + text);
  const runs = [
    (db, history) => migrateUp(db, history),
    (db, history) => migrateUp(db, history, { resume: true }),
    (db) => migrateUp(db, historyOf(`${ALONE}SELECT 1;`), { resume: true }),
    (db) => migrateUp(db, [PARTITIONED], { allowNewer: true }),
  ];
  for (const run of runs) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf(block(die));
    await assertRejects(() => migrateUp(db, history), DatabaseError);
    await assertRejects(() => migrateUp(db, history, { dryRun: true }), DatabaseError, LOSS);
    assertEquals(await seenByRed(db), 2);

    await assertRejects(() => run(db, history), DatabaseError, "now revoked: SELECT");
    assertEquals(await seenByRed(db), "denied");
    assertEquals(await migrateUp(db, historyOf(`${ALONE}SELECT 1;`), { resume: true }), [
      "0002_step",
    ]);
  }
});

serverTest("a migration's own transaction may set its isolation level", async () => {
  await using db = open(await cluster.createDatabase());
  const text = `${ALONE}BEGIN; SET LOCAL lock_timeout = '9s';
    SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;
    CREATE TABLE levels AS SELECT current_setting('transaction_isolation') AS level; COMMIT;`;
  await migrateUp(db, historyOf(text));
  assertEquals(await db.query(sql`SELECT level FROM levels`), [{ level: "serializable" }]);
});

serverTest("a block that a newer release has begun is not resumed", async () => {
  await using db = open(await cluster.createDatabase());
  const die = "COMMIT; PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(1);";
  const history = historyOf(ALONE + committing(die));
  await assertRejects(() => migrateUp(db, history), DatabaseError);

  await db.script(
    `UPDATE _migrations SET progress = replace(progress, '"version":1', '"version":2')`,
  );
  const resume = () => migrateUp(db, history, { resume: true });
  await assertRejects(resume, DatabaseError, "a newer release began it");
});

serverTest("a resumed run refuses what a block has left, but keeps a grant by hand", async () => {
  await using db = open(await cluster.createDatabase());
  const owning = historyOf(
    ALONE + committing(`EXECUTE 'ALTER TABLE listed OWNER ' || 'TO view_reader';`),
  );
  for (let run = 0; run < 2; run++) {
    await assertRejects(() => migrateUp(db, owning, { resume: true }), DatabaseError, "by hand");
  }
  await db.script("ALTER TABLE listed OWNER TO CURRENT_USER");

  const failing = historyOf(ALONE + committing("PERFORM 1 / 0;"));
  await assertRejects(() => migrateUp(db, failing, { resume: true }), DatabaseError, "by zero");
  await db.script(GRANT);
  await migrateUp(db, historyOf(ALONE + committing("")), { resume: true });
  assertEquals(await seenByRed(db), 2);
});

serverTest("a grant that a block has committed is revoked, and refused again", async () => {
  const procedure = `CREATE PROCEDURE p() LANGUAGE plpgsql AS $$BEGIN ${
    computed(COLUMN)
  } COMMIT; END$$;`;
  const cases = [
    [[committing(computed(GRANT))], LOSS],
    [[`${committing(computed(FOR_PUBLIC))} VACUUM notes; SELECT 1;`], LOSS],
    [[`${procedure} CALL p(); SELECT 1;`], LOSS],
    [[committing(`${computed(GRANT)} COMMIT; PERFORM 1 / 0;`)], "division by zero"],
    [[committing(computed(GRANT)), `SELECT 1 / 0; ${REVOKE}`], "division by zero"],
  ];
  for (const [[first, ...rest], message] of cases) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf(ALONE + first, ...rest);
    for (let run = 0; run < 2; run++) {
      const error = await assertRejects(() => migrateUp(db, history, { resume: true }), Error);
      assertEquals(await seenByRed(db), "denied", first);
      assertStringIncludes(error.message, message);
      assertStringIncludes(error.message, "now revoked: SELECT");
    }
    if (message !== LOSS) continue;

    await migrateUp(db, history, { resume: true, allowLoss: [LOSS] });
    assertEquals(await seenByRed(db), 2, first);
  }
});

serverTest(
  "a refused block leaves the accepted grants, and a later step may close it",
  async () => {
    await using db = open(await cluster.createDatabase());
    const history = await afterAccepted(db, PARTITIONED, COLUMN, [
      ALONE + committing(computed(GRANT)),
      REVOKE,
    ]);
    await assertRejects(() => migrateUp(db, history, { steps: 1 }), DatabaseError, LOSS);
    assertEquals(await seenByRed(db), 2);

    await migrateUp(db, history, { resume: true });
    assertEquals(await seenByRed(db), "denied");
  },
);

serverTest("a new owner of a bypass needs consent, unless it owns a guarded table", async () => {
  const handOver = (name) => `ALTER TABLE ${name} OWNER TO view_reader;`;
  for (const [start, setUp] of [[START, MATERIALIZED], [PARTITIONED, ""]]) {
    await using db = open(await cluster.createDatabase());
    const migrate = (text, ...later) =>
      migrateUp(db, [start, { name: "0002_owner", up: setUp + text }, ...later]);
    await assertRejects(() => migrate(handOver("listed")), DatabaseError, LOSS);
    const later = { name: "0003_table", up: handOver("notes") };
    assertEquals(await migrate(handOver("listed"), later), ["0002_owner", "0003_table"]);
  }
});

serverTest("an owner that gives a guarded table away needs consent to keep a bypass", async () => {
  await using db = open(await cluster.createDatabase());
  const history = historyOf(
    "ALTER TABLE listed OWNER TO view_reader; ALTER TABLE notes OWNER TO view_reader;",
    "ALTER TABLE notes OWNER TO CURRENT_USER;",
  );
  await migrateUp(db, history, { steps: 2 });
  await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
});

const GUARD_PARTITION = "ALTER TABLE listed ENABLE ROW LEVEL SECURITY;";
const toReader = (name) => `ALTER TABLE ${name} OWNER TO view_reader;`;
const toAnalyst = (name) => `ALTER TABLE ${name} OWNER TO view_analyst;`;

serverTest("an owner cannot read around the policies of another role's table", async () => {
  const other = `CREATE TABLE other (); ALTER TABLE other ENABLE ROW LEVEL SECURITY;
    ${toReader("other")}`;
  const apart = `CREATE TABLE listed (tenant text); ${GUARD_PARTITION}${toReader("listed")}`;
  const forced = "ALTER TABLE listed FORCE ROW LEVEL SECURITY;";
  const cases = [
    [PARTITIONED, GUARD_PARTITION + toReader("listed") + toReader("notes"), toAnalyst("notes")],
    [PARTITIONED, GUARD_PARTITION, ALONE + toReader("listed")],
    [PARTITIONED, GUARD_PARTITION + forced + toReader("listed"), forced.replace("F", "NO F")],
    [PARTITIONED, other, toReader("listed")],
    [START, other + MATERIALIZED, toReader("listed")],
    [START, apart, "ALTER TABLE listed INHERIT notes;"],
    [START, apart, "ALTER TABLE notes INHERIT listed;"],
  ];
  for (const [start, setUp, up] of cases) {
    await using db = open(await cluster.createDatabase());
    const history = [start, ...historyOf(ANALYST + setUp, up).slice(1)];
    await migrateUp(db, history, { steps: 2 });
    const { message } = await assertRejects(() => migrateUp(db, history), DatabaseError, LOSS);
    assertStringIncludes(message, "the same owner");
    assertEquals(await migrateUp(db, history, { allowLoss: [LOSS], resume: true }), ["0003_step"]);
  }
});

serverTest("a member of a partition's owner needs consent, unless it owns the table", async () => {
  await using db = open(await cluster.createDatabase());
  const [owner, member] = ["owner", "member"].map((name) => name + crypto.randomUUID().slice(0, 8));
  const handOver = (name) => `ALTER TABLE ${name} OWNER TO ${owner};`;
  const history = historyOf(
    `CREATE ROLE ${owner}; CREATE ROLE ${member}; ${GUARD_PARTITION}${handOver("listed")}`,
    `GRANT ${owner} TO ${member};`,
    handOver("notes"),
  );
  await migrateUp(db, history, { steps: 2, allowLoss: true });
  await assertRejects(() => migrateUp(db, history, { steps: 1 }), DatabaseError, member);
  assertEquals(await migrateUp(db, history), ["0003_step", "0004_step"]);
});

serverTest("an owner needs no consent if it owns the guarded table, or is forced", async () => {
  const other = "CREATE TABLE other (); ALTER TABLE other ENABLE ROW LEVEL SECURITY;";
  const cases = [
    [toReader("notes")],
    [toReader("notes"), toReader("listed"), toAnalyst("notes"), toAnalyst("listed")],
    [toReader("listed"), "ALTER TABLE listed FORCE ROW LEVEL SECURITY;"],
    [
      other,
      "CREATE VIEW joined AS SELECT * FROM notes, other;",
      ...["notes", "joined"].map(toReader),
    ],
  ];
  for (const texts of cases) {
    await using db = open(await cluster.createDatabase());
    const history = historyOf(ANALYST + GUARD_PARTITION, ...texts);
    assertEquals((await migrateUp(db, history)).length, history.length);
  }
});
