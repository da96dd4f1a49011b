import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  findBranches,
  generateMigration,
  mergeMigrations,
  migrateDown,
  migrateUp,
  type MigrateUpOptions,
  type Migration,
  type Renames,
} from "../../migrations.ts";
import { databaseTest } from "../../testdata/databases.ts";
import { type Edit, usersWith } from "../../testdata/released_branches.ts";
import RELEASED from "../../testdata/released_branches.json" with { type: "json" };

const { DatabaseError, integer, sql, table, text } = orm;
const LOSSY = { allowLoss: true };

const released = (db: orm.Database) =>
  db.dialect.name === "sqlite" ? RELEASED.sqlite : RELEASED.postgres;
const renumbered = (migration: Migration, number: number) => ({
  ...migration,
  name: migration.name.replace(/^\d+/, `000${number}`),
});
const inFolder = (...migrations: Migration[]) =>
  migrations.toSorted((a, b) => a.name < b.name ? -1 : 1);

async function assertSchema(db: orm.Database, models: orm.TableBase[]): Promise<void> {
  assertEquals((await checkSchema(db, models)).statements, []);
}

async function generate(
  db: orm.Database,
  migrations: Migration[],
  models: orm.TableBase[],
  title: string,
  renames: Renames = {},
): Promise<Migration> {
  return (await generateMigration(migrations, models, title, renames, db))!;
}

/** The engine takes much longer than PostgreSQL to describe a schema, so only `soak` uses it. */
const branchTest = (name: string, run: (db: orm.Database) => Promise<void>) =>
  databaseTest(name, run, { onEngine: IS_SOAK });

const ADA = "INSERT INTO users (id, name, email, role, code) VALUES (1, 'Ada', 'a@b', 'user', 'c')";

for (const number of [2, 3]) {
  branchTest(
    `A released migration with the number ${number} keeps another branch's column`,
    async (db) => {
      const { start, phone, name } = released(db);
      await migrateUp(db, [start, phone]);
      await db.script(`${ADA}; UPDATE users SET phone = '555'`);

      const all = inFolder(start, phone, renumbered(name, number));
      await migrateUp(db, all);
      assertEquals(await db.query(sql`SELECT name, phone FROM users`), [{
        name: "Ada",
        phone: "555",
      }]);
      await assertSchema(db, usersWith("phone", "name"));
      assertEquals(
        await generateMigration(all, usersWith("phone", "name"), "x", {}, db),
        undefined,
      );
    },
  );
}

branchTest(
  "Released migrations keep each other's indexes, constraints and labels, up and down",
  async (db) => {
    const edits: Edit[] = ["index", "unique", "check", "guest", "editor", "name"];
    const files = released(db);
    const all = [files.start, ...edits.map((edit, at) => renumbered(files[edit], at + 2))];
    await migrateUp(db, all);
    await assertSchema(db, usersWith(...edits));
    await db.script("INSERT INTO users (id, role, code) VALUES (1, 'guest', 'c')");

    await migrateDown(db, all, { steps: 2 });
    await assertSchema(db, usersWith("index", "unique", "check", "guest"));
  },
);

branchTest(
  "A released migration that has no way back keeps another branch's changes",
  async (db) => {
    const { start, phone, unique, guest, code } = released(db);
    await migrateUp(db, [start, guest, phone, unique]);
    await migrateUp(db, [start, code, guest, phone, unique], LOSSY);
    await assertSchema(db, usersWith("phone", "unique", "guest", "code"));
  },
);

branchTest(
  "A renumbered migration that has no way back keeps another branch's changes",
  async (db) => {
    const { start, unique, guest } = released(db);
    const code = await generate(db, [start], usersWith("code"), "code");
    const all = [start, unique, renumbered(guest, 3), renumbered(code, 4)];
    await migrateUp(db, all, LOSSY);
    await assertSchema(db, usersWith("unique", "guest", "code"));
    await assertRejects(() => migrateDown(db, all, LOSSY), DatabaseError, "there is no way back");
  },
);

Deno.test("A rebuild keeps another branch's trigger, and the column that it writes", async () => {
  await using db = orm.memory();
  const { start, phone, name } = RELEASED.sqlite;
  const trigger = {
    name: "0003_trigger",
    up: "CREATE TRIGGER dial AFTER INSERT ON users BEGIN UPDATE users SET phone = '0'; END;",
    down: "DROP TRIGGER dial;",
  };
  await migrateUp(db, [start, phone, trigger]);
  await migrateUp(db, [start, name, phone, trigger]);
  await db.script(ADA);
  assertEquals(await db.query(sql`SELECT phone FROM users`), [{ phone: "0" }]);
});

Deno.test("A migration that added a lost column again runs where it was lost, and where it was kept", async () => {
  const { start, index, phone, name, repair } = RELEASED.sqlite;
  const history = [start, index, phone, renumbered(name, 3)];
  for (const wasLost of [true, false]) {
    await using db = orm.memory();
    await migrateUp(db, history);
    if (wasLost) {
      await db.script("ALTER TABLE users DROP COLUMN phone; DROP INDEX users_email_role_index");
    }
    await migrateUp(db, [...history, repair]);
    await assertSchema(db, usersWith("index", "phone", "name"));
  }
});

branchTest(
  "`migrateUp()` refuses conflicting branches before it applies any migration",
  async (db) => {
    const { start, check, name, nickname } = released(db);
    await migrateUp(db, [start]);
    const error = await assertRejects(
      () => migrateUp(db, [start, check, name, nickname]),
      DatabaseError,
    );
    assertStringIncludes(
      error.message,
      "0002_name and 0002_nickname conflict: both change the default of users.name",
    );
    await assertSchema(db, usersWith());
  },
);

for (const first of ["name", "nickname"] as const) {
  branchTest(
    `\`mergeMigrations()\` settles a conflict in a database that has 0002_${first}`,
    async (db) => {
      const files = released(db);
      const branched = [files.start, files.name, files.nickname];
      await migrateUp(db, [files.start, files[first]]);
      const conflicts = (await findBranches(branched, db))?.conflicts;
      assertEquals(conflicts?.map(({ isMergeable }) => isMergeable), [true]);

      const merge = (await mergeMigrations(branched, usersWith("nickname"), "merge", {}, db))!;
      assertStringIncludes(merge.up, "-- joins: 0002_name, 0002_nickname\n");
      assertEquals(await findBranches([...branched, merge], db), undefined);
      await migrateUp(db, [...branched, merge]);
      await assertSchema(db, usersWith("nickname"));
    },
  );
}

branchTest(
  "`findBranches()` names the migrations to replace where a merge cannot help",
  async (db) => {
    const notes = (columns: orm.ColumnMap, isIndexed = false) => [
      table("notes", { id: integer().primaryKey(), ...columns }, (t) => ({
        indexes: isIndexed ? [{ columns: [(t as Record<string, orm.Column>).body!] }] : [],
      })),
    ];
    const start = await generate(db, [], notes({ body: text() }), "start");
    const index = await generate(db, [start], notes({ body: text() }, true), "index");
    const drop = await generate(db, [start], notes({}), "drop");
    await migrateUp(db, [start, index]);

    const all = [start, drop, index];
    assertEquals((await findBranches(all, db))?.toReplace, ["0002_drop"]);
    await assertRejects(() => migrateUp(db, all, LOSSY), DatabaseError, "conflict");
    await assertRejects(
      () => mergeMigrations(all, notes({}), "merge", {}, db),
      DatabaseError,
      "replace 0002_drop",
    );
    await assertSchema(db, notes({ body: text() }, true));
  },
);

Deno.test("`findBranches()` finds none where a table was dropped by hand before its parent", async () => {
  await using db = orm.memory();
  const teams = table("teams", { id: integer().primaryKey() });
  const players = table("players", { team: integer().references(() => teams.id) });
  const start = await generate(db, [], [teams, players, ...usersWith()], "start");
  const byHand = { name: "0002_players", up: 'DROP TABLE "players";', down: "" };
  const all = [start, byHand, await generate(db, [start, byHand], usersWith(), "teams")];

  assertEquals(await findBranches(all), undefined);
  await migrateUp(db, all, LOSSY);
  await assertSchema(db, usersWith());
});

Deno.test("`findBranches()` notices a branch that a join has not seen", async () => {
  const { start, index, phone, check } = RELEASED.sqlite;
  const joined = [start, check, index];
  const merge = (await mergeMigrations(joined, usersWith("check", "index"), "merge"))!;
  const branches = await findBranches([...joined, renumbered(phone, 3), merge]);
  assertEquals(branches?.migrations, ["0003_phone", "0004_merge"]);
});

branchTest(
  "A migration drops its own check, whichever name the merge has given it",
  async (db) => {
    const ranges = (...checked: string[]) => {
      const column = (name: string) =>
        checked.includes(name) ? integer().check(sql`${orm.identifier(name)} > id`) : integer();
      return [
        table("ranges", { id: integer().primaryKey(), low: column("low"), high: column("high") }),
      ];
    };
    const start = await generate(db, [], ranges(), "start");
    const high = await generate(db, [start], ranges("high"), "high");
    const low = await generate(db, [start], ranges("low"), "low");
    const undo = await generate(db, [start, low], ranges(), "undo");

    await migrateUp(db, [start, high, low, undo]);
    await assertSchema(db, ranges("high"));
  },
);

branchTest(
  "`migrateUp()` lets the previous release start with `allowNewer`, and logs it",
  async (db) => {
    const { start, phone, index } = released(db);
    await migrateUp(db, [start, phone]);
    await assertRejects(() => migrateUp(db, [start]), DatabaseError, "0002_phone is missing");

    const entries: unknown[] = [];
    const options: MigrateUpOptions = {
      allowNewer: true,
      log: ({ level, message, migrations }) => entries.push([level, message, migrations]),
    };
    assertEquals(await migrateUp(db, [start, phone], options), []);
    assertEquals(await migrateUp(db, [start], options), []);
    assertEquals(entries, [["warn", "the database has newer migrations", ["0002_phone"]]]);

    await assertRejects(
      () => migrateUp(db, [start, index], options),
      DatabaseError,
      "release lacks",
    );
    await assertRejects(() => migrateUp(db, [], options), DatabaseError, "is missing");
    const changed = { ...start, up: `${start.up}\n-- edited` };
    await assertRejects(() => migrateUp(db, [changed], options), DatabaseError, "is changed");
    await assertSchema(db, usersWith("phone"));
  },
);
