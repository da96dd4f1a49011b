// deno-lint-ignore-file no-explicit-any
// Needs Deno: it imports the source of earlier releases.
/** Migrations on this commit and on earlier releases. */
import { assertEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { acrossReleases, corrected, type Release, releaseOf } from "./releases.ts";

const OWN = "tenant = current_setting('app.tenant')";
const OPTIONS = "SELECT array_to_string(reloptions, ',') FROM pg_class WHERE relname = 'listed'";
const IS_OWN = "SELECT qual LIKE '%app.tenant%' FROM pg_policies";
const INVOKER = "ALTER VIEW listed SET (security_invoker = true);";
const OPEN_POLICY = `ALTER TABLE tickets ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON tickets USING (tenant IS NOT NULL);`;

function modelsOf(orm: any, { length = 20, longest = 99 } = {}): any[] {
  const members = orm.table("members", { tenant: orm.varchar(length) });
  const tickets = orm.table("tickets", {
    tenant: orm.varchar(length),
    low: orm.text().generatedAs(orm.sql`lower(tenant)`, { stored: true }),
  }, (t: any) => ({ indexes: [{ name: "by_low", columns: [t.low] }] }));
  const listed = orm.view(
    "listed",
    { tenant: orm.text() },
    orm.raw(`SELECT tenant FROM tickets WHERE length(tenant) < ${longest}`),
  );
  return [members, tickets, listed];
}

/** A database with a generated migration and a hand-written one. */
async function startProject(release: Release, written: string) {
  const orm = await release.load("orm");
  const url = await cluster.createDatabase();
  const db = orm.open(url);
  const migrations = [
    await orm.generateMigration([], modelsOf(orm), "start", {}, db),
    { name: "0002_guards", up: written, down: "" },
  ];
  await orm.migrateUp(db, migrations);
  return {
    orm,
    url,
    db,
    migrations,
    async change(design: Parameters<typeof modelsOf>[1]): Promise<void> {
      migrations.push(await orm.generateMigration(migrations, modelsOf(orm, design), "x", {}, db));
      await orm.migrateUp(db, migrations);
    },
    value: async (query: string) => Object.values((await db.run(orm.raw(query))).rows[0])[0],
    [Symbol.asyncDispose]: () => db.close(),
  };
}

/** The message of a failure, or `"done"`. */
function outcomeOf(work: Promise<unknown>): Promise<string> {
  return work.then(() => "done", (error) => error.message);
}

/** Runs `migrate check` on some migrations. */
async function check(release: Release, migrations: any[], url: string, models?: string) {
  using folder = temporaryFolder();
  const { writeMigration } = await release.load("orm");
  for (const migration of migrations) await writeMigration(join(folder.path, "m"), migration);
  const file = join(folder.path, "models.ts");
  Deno.writeTextFileSync(file, `import * as orm from "@groundwork/std/orm"; ${models}`);

  const command = ["migrate", "check", "--database", url, "--dir", join(folder.path, "m")];
  const { code, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...release.flags, release.fileOf("orm/cli"), ...command]
      .concat(models === undefined ? [] : ["--models", file]),
  }).output();
  return [code, new TextDecoder().decode(stdout).trim()];
}

corrected(
  "A generated migration or a push took `security_invoker` and other options off a view",
  { now: ["security_invoker=true", "security_invoker=true"], "0.5.0": [null, null] },
  async (release) => {
    await using project = await startProject(release, INVOKER);
    const { orm, db, value } = project;
    await project.change({ longest: 50 });
    const migrated = await value(OPTIONS);

    await db.script(INVOKER);
    await orm.pushSchema(db, modelsOf(orm, { longest: 50 }));
    return [migrated, await value(OPTIONS)];
  },
  postgresTest,
);

corrected(
  "A change of a column's type brought back the old text of a policy that was corrected by hand",
  { now: true, "0.5.0": false },
  async (release) => {
    await using project = await startProject(release, OPEN_POLICY);
    await project.db.script(`ALTER POLICY own ON tickets USING (${OWN})`);
    await project.change({ length: 40 });
    return await project.value(IS_OWN);
  },
  postgresTest,
);

corrected(
  "A change of a view's model overwrote a filter that was added by hand, without consent",
  {
    now: "Refused to weaken a guard without allowLoss: " +
      "guard listed: view as it was changed outside the migrations",
    "0.5.0": "done",
  },
  async (release) => {
    await using project = await startProject(release, "");
    await project.db.script(
      `CREATE OR REPLACE VIEW listed AS SELECT tenant FROM tickets WHERE ${OWN}`,
    );
    return await outcomeOf(project.change({ longest: 50 }));
  },
  postgresTest,
);

corrected(
  "Re-created views, triggers, indexes and generated columns lost defaults, states, grants and comments",
  {
    now: ["'red'::character varying", "D", true, "kept", "{fillfactor=60}"],
    "0.5.0": [null, "O", false, null, null],
  },
  async (release) => {
    await using project = await startProject(
      release,
      `ALTER VIEW listed ALTER tenant SET DEFAULT 'red';
      CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER watch AFTER UPDATE OF tenant ON tickets EXECUTE FUNCTION pass();
      ALTER TABLE tickets DISABLE TRIGGER watch;
      GRANT SELECT (low) ON tickets TO PUBLIC;
      COMMENT ON COLUMN listed.tenant IS 'kept';
      ALTER INDEX by_low SET (fillfactor = 60);`,
    );
    await project.change({ length: 40 });
    const { value } = project;
    return [
      await value(
        `SELECT column_default FROM information_schema.columns WHERE table_name = 'listed'`,
      ),
      await value("SELECT tgenabled::text FROM pg_trigger"),
      await value("SELECT has_column_privilege('public', 'tickets', 'low', 'SELECT')"),
      await value("SELECT col_description('listed'::regclass, 1)"),
      await value("SELECT reloptions::text FROM pg_class WHERE relname = 'by_low'"),
    ];
  },
  postgresTest,
);

corrected(
  "A column's type could not change while another table's policy, or a view made by hand, read it",
  { now: [true, true], "0.5.0": [false, false] },
  async (release) => {
    const policy =
      "CREATE POLICY own ON tickets USING (EXISTS (SELECT FROM members m WHERE m.tenant = ''));";
    await using first = await startProject(
      release,
      `CREATE TABLE _notes (org text); ${policy.replace("tickets", "_notes")}`,
    );
    await using second = await startProject(release, "");
    await second.db.script("CREATE VIEW report AS SELECT tenant FROM members");
    return [
      await outcomeOf(first.change({ length: 40 })) === "done",
      await outcomeOf(second.change({ length: 40 })) === "done",
    ];
  },
  postgresTest,
);

corrected(
  "`migrate check` passed a database in which a guard of the migrations is missing or changed",
  { now: [1, 0, 1], "0.5.0": [0, 0, 0] },
  async (release) => {
    await using project = await startProject(release, OPEN_POLICY);
    const codeOf = async () => (await check(release, project.migrations, project.url))[0];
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
    return codes;
  },
  postgresTest,
);

corrected(
  "Under forced row-level security, a new foreign key was not checked against the hidden rows",
  { now: [false, true], "0.5.0": [true, true] },
  async (release) => {
    const orm = await release.load("orm");
    await using db = orm.open(await cluster.createDatabase());
    const teams = orm.table("teams", { id: orm.text().primaryKey() });
    const usersWith = (team: any) => [teams, orm.table("users", { team })];
    const start = await orm.generateMigration([], usersWith(orm.text()), "start", {}, db);
    const models = usersWith(orm.text().references(() => teams.id));
    const key = await orm.generateMigration([start], models, "key", {}, db);

    await orm.migrateUp(db, [start]);
    await db.script(`INSERT INTO users VALUES ('missing');
      ALTER TABLE users OWNER TO pg_monitor, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
      ALTER TABLE teams OWNER TO pg_monitor`);
    const asOwner = { ...key, up: `SET LOCAL ROLE pg_monitor;\n${key.up}` };
    const outcome = await outcomeOf(orm.migrateUp(db, [start, asOwner]));
    const { rows } = await db.run(
      orm.sql`SELECT relforcerowsecurity FROM pg_class WHERE relname = 'users'`,
    );
    return [!outcome.includes("violates foreign key"), Object.values(rows[0])[0]];
  },
  postgresTest,
);

const CLAIM = "The database is as the migrations and the models say.";

corrected(
  "`migrate check` claimed that the migrations make a table that was created by hand",
  {
    now: [
      [0, "Every migration is applied, and the database is as the models say."],
      [0, "Every migration is applied. To compare the tables too, add --models."],
    ],
    "0.5.0": [[0, CLAIM], [0, CLAIM]],
  },
  async (release) => {
    using folder = temporaryFolder();
    const url = `sqlite:${join(folder.path, "app.db")}`;
    const orm = await release.load("orm");
    const migrations = [{ name: "0001_start", up: "SELECT 1;", down: "" }];
    await using db = orm.open(url);
    await orm.migrateUp(db, migrations);
    await db.createTables(orm.table("extra", { a: orm.integer() }));

    const models = 'export const extra = orm.table("extra", { a: orm.integer() });';
    return [await check(release, migrations, url, models), await check(release, migrations, url)];
  },
);

corrected(
  "On PostgreSQL, two long default names of indexes were cut to the same name",
  { now: true, "0.5.0": false },
  async (release) => {
    const orm = await release.load("orm");
    const columns = {
      organization_id: orm.text(),
      invited_email: orm.text(),
      a: orm.text(),
      b: orm.text(),
    };
    const modelWith = (...lasts: string[]) =>
      orm.table("organization_membership_invitations", columns, (t: any) => ({
        indexes: lasts.map((last) => ({ columns: [t.organization_id, t.invited_email, t[last]] })),
      }));
    await using db = orm.open(await cluster.createDatabase());
    await orm.pushSchema(db, [modelWith("b")]);
    if (await outcomeOf(orm.pushSchema(db, [modelWith("a", "b")])) !== "done") return false;

    const [{ indexes }] = (await orm.introspect(db)).tables.values();
    assertEquals(indexes.size, 2);
    assertEquals(await orm.pushSchema(db, [modelWith("b", "a")]), []);
    return indexes.has("organization_membership_invitations_organization_id_invited_ema");
  },
  postgresTest,
);

corrected(
  "A migration without a title was named `undefined`",
  { now: ["0001_merge", "0001_changes"], "0.5.0": ["0001_undefined", "0001_undefined"] },
  async (release) => {
    const orm = await release.load("orm");
    const models = [orm.table("t", { a: orm.text() })];
    return [
      (await orm.mergeMigrations([], models)).name,
      (await orm.generateMigration([], models)).name,
    ];
  },
);

corrected(
  "A migration without `up` failed with a `TypeError` that did not name it",
  {
    now: 'Migration 0001_a needs the field "up", with its SQL',
    "0.5.0": "Cannot read properties of undefined (reading 'slice')",
  },
  async (release) => {
    const orm = await release.load("orm");
    await using db = orm.memory();
    return await outcomeOf(orm.migrateUp(db, [{ name: "0001_a", down: "" }]));
  },
);

const previous = setting("GROUNDWORK_V0_5_0");
if (previous !== undefined) {
  acrossReleases(
    "A pending migration that 0.5.0 generated keeps the guards, up and down",
    { now: [["security_invoker=true", true], ["security_invoker=true", true]] },
    async (release) => {
      await using project = await startProject(release, INVOKER + OPEN_POLICY);
      const { orm, db, migrations, value } = project;
      const old = await import(toFileUrl(join(previous, "orm/mod.ts")).href);
      await using oldDb = old.open(project.url);
      const models = modelsOf(old, { length: 40 });
      migrations.push(await old.generateMigration(migrations, models, "widen", {}, oldDb));
      await db.script(`ALTER POLICY own ON tickets USING (${OWN})`);

      const seen = [];
      for (const migrate of [orm.migrateUp, orm.migrateDown]) {
        await migrate(db, migrations, { allowLoss: true });
        seen.push([await value(OPTIONS), await value(IS_OWN)]);
      }
      return seen;
    },
    postgresTest,
  );
}

acrossReleases(
  "A policy that was edited in a generated migration is created as it is written",
  { now: true, "0.5.0": true },
  async (release) => {
    await using project = await startProject(release, OPEN_POLICY);
    const { orm, db, migrations } = project;
    const made = await orm.generateMigration(
      migrations,
      modelsOf(orm, { length: 40 }),
      "x",
      {},
      db,
    );
    await orm.migrateUp(db, [...migrations, {
      ...made,
      up: made.up.replace("tenant IS NOT NULL", OWN),
    }]);
    return await project.value(IS_OWN);
  },
  postgresTest,
);

for (const [name, register] of [["SQLite", Deno.test], ["PostgreSQL", postgresTest]] as const) {
  const urlOf = async () => name === "SQLite" ? "sqlite::memory:" : await cluster.createDatabase();
  const jobsOf = (orm: any, more = {}) =>
    orm.table(
      "_jobs",
      { id: orm.integer().primaryKey(), name: orm.text().unique(), state: orm.text(), ...more },
      (t: any) => ({ indexes: [{ columns: [t.state] }] }),
    );
  /** Generates and applies a migration that adds a table, and returns the columns of `_jobs`. */
  const addUsers = async (orm: any, db: any, history: any[]) => {
    const models = [jobsOf(orm), orm.table("users", { name: orm.text() })];
    const next = await orm.generateMigration(history, models, "users", {}, db);
    await orm.migrateUp(db, [...history, next], { allowLoss: true });
    await db.insert(jobsOf(orm)).values({ name: "mail" }).run();
    return (await db.run(orm.sql`SELECT * FROM _jobs`)).columns;
  };

  acrossReleases(
    `${name} migrates beside a table with an underscore that \`createTables()\` made`,
    { now: ["id", "name", "state"], "0.4.0": ["id", "name", "state"] },
    async (release) => {
      const orm = await release.load("orm");
      await using db = orm.open(await urlOf());
      await db.createTables(jobsOf(orm));
      return await addUsers(orm, db, []);
    },
    register,
  );

  acrossReleases(
    `${name} keeps a column that the model of a hand-written table with an underscore lacks`,
    { now: ["id", "name", "state", "note"], "0.4.0": ["id", "name", "state", "note"] },
    async (release) => {
      const orm = await release.load("orm");
      await using db = orm.open(await urlOf());
      const up = "CREATE TABLE _jobs (id integer, name text, state text, note text);";
      return await addUsers(orm, db, [{ name: "0001_jobs", up, down: "DROP TABLE _jobs;" }]);
    },
    register,
  );

  acrossReleases(
    `${name} drops a column from a generated table with an underscore`,
    { now: ["id", "name", "state"], "0.5.0": ["id", "name", "state"] },
    async (release) => {
      const orm = await release.load("orm");
      await using db = orm.open(await urlOf());
      const first = await orm.generateMigration(
        [],
        [jobsOf(orm, { note: orm.text() })],
        "jobs",
        {},
        db,
      );
      return await addUsers(orm, db, [first]);
    },
    register,
  );
}

const earlier = releaseOf("0.5.0");
if (earlier !== undefined) {
  postgresTest("`migrate check` notices the option that 0.5.0 has taken off a view", async () => {
    await using project = await startProject(earlier, INVOKER);
    await project.change({ longest: 50 });
    const { db, migrations, url, orm } = project;
    const codeOf = async () => (await check(releaseOf("now")!, migrations, url))[0];
    assertEquals(await codeOf(), 1);

    await db.script(INVOKER);
    assertEquals(await codeOf(), 0);

    const up = "ALTER VIEW listed RESET (security_invoker);";
    migrations.push({ name: "0004_open", up, down: "" });
    await orm.migrateUp(db, migrations);
    assertEquals(await codeOf(), 0);
  });
}
