// @ts-nocheck: tests need no type annotations
/** Migrations, pushes and checks of a database whose objects were made or changed by hand. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import * as orm from "../../mod.ts";
import { generateMigration, migrateUp, pushSchema, writeMigration } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { running } from "./_test_untouched.ts";

const OWN = "tenant = current_setting('app.tenant')";
const OPTIONS = "SELECT array_to_string(reloptions, ',') FROM pg_class WHERE relname = 'listed'";
const IS_OWN = "SELECT qual LIKE '%app.tenant%' FROM pg_policies";
const INVOKER = "ALTER VIEW listed SET (security_invoker = true);";
const OPEN_POLICY = `ALTER TABLE tickets ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON tickets USING (tenant IS NOT NULL);`;

function modelsOf({ length = 20, longest = 99 } = {}) {
  const members = orm.table("members", { tenant: orm.varchar(length) });
  const tickets = orm.table("tickets", {
    tenant: orm.varchar(length),
    low: orm.text().generatedAs(orm.sql`lower(tenant)`, { stored: true }),
  }, (t) => ({ indexes: [{ name: "by_low", columns: [t.low] }] }));
  const listed = orm.view(
    "listed",
    { tenant: orm.text() },
    orm.raw(`SELECT tenant FROM tickets WHERE length(tenant) < ${longest}`),
  );
  return [members, tickets, listed];
}

/** A database with a generated migration and a hand-written one. */
async function startProject(written) {
  const url = await cluster.createDatabase();
  const db = orm.open(url);
  const migrations = [
    await generateMigration([], modelsOf(), "start", {}, db),
    { name: "0002_guards", up: written, down: "" },
  ];
  await migrateUp(db, migrations);
  return {
    url,
    db,
    migrations,
    async change(design) {
      migrations.push(await generateMigration(migrations, modelsOf(design), "x", {}, db));
      await migrateUp(db, migrations);
    },
    value: async (query) => Object.values((await db.run(orm.raw(query))).rows[0])[0],
    [Symbol.asyncDispose]: () => db.close(),
  };
}

/** Runs `migrate check` on some migrations, and returns the exit code and the output. */
async function check(migrations, url, models) {
  using folder = temporaryFolder();
  for (const migration of migrations) await writeMigration(join(folder.path, "m"), migration);

  const flags = ["--database", url, "--dir", join(folder.path, "m")];
  if (models !== undefined) {
    const file = join(folder.path, "models.ts");
    Deno.writeTextFileSync(
      file,
      `import * as orm from "${import.meta.resolve("../../mod.ts")}"; ${models}`,
    );
    flags.push("--models", file);
  }
  return await running("migrate", "check", ...flags);
}

postgresTest("A generated migration and a push keep a view's options", async () => {
  await using project = await startProject(INVOKER);
  const { db, value } = project;
  await project.change({ longest: 50 });
  const migrated = await value(OPTIONS);

  await db.script(INVOKER);
  await pushSchema(db, modelsOf({ longest: 50 }));
  assertEquals(migrated, "security_invoker=true");
  assertEquals(await value(OPTIONS), "security_invoker=true");
});

postgresTest("A change of a column's type keeps a policy that was corrected by hand", async () => {
  await using project = await startProject(OPEN_POLICY);
  await project.db.script(`ALTER POLICY own ON tickets USING (${OWN})`);
  await project.change({ length: 40 });
  assertEquals(await project.value(IS_OWN), true);
});

postgresTest(
  "A change of a view's model needs consent to overwrite a filter that was added by hand",
  async () => {
    await using project = await startProject("");
    await project.db.script(
      `CREATE OR REPLACE VIEW listed AS SELECT tenant FROM tickets WHERE ${OWN}`,
    );
    await assertRejects(
      () => project.change({ longest: 50 }),
      Error,
      "Refused to weaken a guard without allowLoss: " +
        "guard listed: view as it was changed outside the migrations",
    );
  },
);

postgresTest("Re-created objects keep their defaults, states, grants and comments", async () => {
  await using project = await startProject(`ALTER VIEW listed ALTER tenant SET DEFAULT 'red';
      CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER watch AFTER UPDATE OF tenant ON tickets EXECUTE FUNCTION pass();
      ALTER TABLE tickets DISABLE TRIGGER watch;
      GRANT SELECT (low) ON tickets TO PUBLIC;
      COMMENT ON COLUMN listed.tenant IS 'kept';
      ALTER INDEX by_low SET (fillfactor = 60);`);
  await project.change({ length: 40 });
  const { value } = project;
  assertEquals(
    await value(
      `SELECT column_default FROM information_schema.columns WHERE table_name = 'listed'`,
    ),
    "'red'::character varying",
  );
  assertEquals(await value("SELECT tgenabled::text FROM pg_trigger"), "D");
  assertEquals(
    await value("SELECT has_column_privilege('public', 'tickets', 'low', 'SELECT')"),
    true,
  );
  assertEquals(await value("SELECT col_description('listed'::regclass, 1)"), "kept");
  assertEquals(
    await value("SELECT reloptions::text FROM pg_class WHERE relname = 'by_low'"),
    "{fillfactor=60}",
  );
});

postgresTest(
  "A column's type can change while another table's policy, or a view made by hand, reads it",
  async () => {
    const policy =
      "CREATE POLICY own ON tickets USING (EXISTS (SELECT FROM members m WHERE m.tenant = ''));";
    await using first = await startProject(
      `CREATE TABLE _notes (org text); ${policy.replace("tickets", "_notes")}`,
    );
    await using second = await startProject("");
    await second.db.script("CREATE VIEW report AS SELECT tenant FROM members");
    await first.change({ length: 40 });
    assertEquals(await first.value("SELECT count(*)::int FROM pg_policies"), 1);
    await second.change({ length: 40 });
    assertEquals(await second.value("SELECT count(*)::int FROM report"), 0);
  },
);

postgresTest(
  "`migrate check` fails if a guard of the migrations is missing or changed",
  async () => {
    await using project = await startProject(OPEN_POLICY);
    const codeOf = async () => (await check(project.migrations, project.url)).code;
    const codes = [];
    for (
      const statement of [
        "ALTER POLICY own ON tickets USING (true)",
        "ALTER POLICY own ON tickets USING (tenant IS NOT NULL)",
        "ALTER TABLE tickets DISABLE ROW LEVEL SECURITY",
      ]
    ) {
      await project.db.script(statement);
      codes.push(await codeOf());
    }
    assertEquals(codes, [1, 0, 1]);
  },
);

postgresTest(
  "Under forced row-level security, a new foreign key is checked against the hidden rows",
  async () => {
    await using db = orm.open(await cluster.createDatabase());
    const teams = orm.table("teams", { id: orm.text().primaryKey() });
    const usersWith = (team) => [teams, orm.table("users", { team })];
    const start = await generateMigration([], usersWith(orm.text()), "start", {}, db);
    const models = usersWith(orm.text().references(() => teams.id));
    const key = await generateMigration([start], models, "key", {}, db);

    await migrateUp(db, [start]);
    await db.script(`INSERT INTO users VALUES ('missing');
      ALTER TABLE users OWNER TO pg_monitor, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
      ALTER TABLE teams OWNER TO pg_monitor`);
    const asOwner = { ...key, up: `SET LOCAL ROLE pg_monitor;\n${key.up}` };
    await assertRejects(() => migrateUp(db, [start, asOwner]), Error, "violates foreign key");
    const { rows } = await db.run(
      orm.sql`SELECT relforcerowsecurity FROM pg_class WHERE relname = 'users'`,
    );
    assertEquals(Object.values(rows[0])[0], true);
  },
);

ifAllowed.test("`migrate check` does not claim that the migrations make a table that was created by hand (Deno)", async () => {
  using folder = temporaryFolder();
  const url = `sqlite:${join(folder.path, "app.db")}`;
  const migrations = [{ name: "0001_start", up: "SELECT 1;", down: "" }];
  await using db = orm.open(url);
  await migrateUp(db, migrations);
  await db.createTables(orm.table("extra", { a: orm.integer() }));

  const models = 'export const extra = orm.table("extra", { a: orm.integer() });';
  const compared = await check(migrations, url, models);
  assertEquals(compared.code, 0);
  assertStringIncludes(
    compared.output,
    "Every migration is applied, and the database is as the models say.",
  );

  const applied = await check(migrations, url);
  assertEquals(applied.code, 0);
  assertStringIncludes(
    applied.output,
    "Every migration is applied. To compare the tables too, add --models.",
  );
});

postgresTest(
  "A policy that was edited in a generated migration is created as it is written",
  async () => {
    await using project = await startProject(OPEN_POLICY);
    const { db, migrations } = project;
    const made = await generateMigration(
      migrations,
      modelsOf({ length: 40 }),
      "x",
      {},
      db,
    );
    await migrateUp(db, [...migrations, {
      ...made,
      up: made.up.replace("tenant IS NOT NULL", OWN),
    }]);
    assertEquals(await project.value(IS_OWN), true);
  },
);
