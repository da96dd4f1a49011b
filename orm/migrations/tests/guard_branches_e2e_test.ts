/** Branches of which one takes away the row-level security that the other relies on. */
import { assertEquals, assertGreater, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../../mod.ts";
import { findBranches, mergeMigrations } from "../../migrations.ts";
import {
  type Database,
  DatabaseError,
  matchesSetting,
  open,
  policy,
  table,
  type TableBase,
  text,
} from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
} from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";

/** A table with these policies. */
function notesWith(policies: string[], forceRowSecurity = false): TableBase[] {
  return [table("notes", { owner: text() }, (t) => ({
    ...forceRowSecurity && { forceRowSecurity },
    policies: policies.map((name) => policy(name, { using: matchesSetting(t.owner, "app.user") })),
  }))];
}

/** Generates a migration for each version of the models. */
async function generateEach(db: Database, base: Migration[], title: string, all: TableBase[][]) {
  const history = [...base];
  for (const models of all) {
    history.push((await generateMigration(history, models, title, {}, db))!);
  }
  return history.slice(base.length);
}

const SWITCHED_OFF = [
  {
    name: "adds a policy",
    base: notesWith(["own"]),
    branches: [[notesWith([])], [notesWith(["own", "shared"])]],
    merged: notesWith(["shared"]),
  },
  {
    name: "forces it",
    base: notesWith(["own"]),
    branches: [[notesWith(["own"], true)], [notesWith([])]],
    merged: notesWith([], true),
  },
  {
    name: "keeps it on",
    base: notesWith([], true),
    branches: [[notesWith([])], [[
      table("notes", { owner: text() }, () => ({ rowSecurity: true })),
    ]]],
    merged: [table("notes", { owner: text() }, () => ({ rowSecurity: true }))],
  },
  {
    name: "has turned it on too",
    base: notesWith([]),
    branches: [[notesWith(["tried"]), notesWith([])], [notesWith(["own"])]],
    merged: notesWith(["own"]),
  },
  {
    name: "has turned it off and on again",
    base: notesWith([], true),
    branches: [[notesWith([])], [notesWith([]), notesWith(["own"])]],
    merged: notesWith(["own"]),
  },
  {
    name: "turns it on later",
    base: notesWith([]),
    branches: [[notesWith(["tried"]), notesWith([])], [
      [...notesWith([]), table("tags", { name: text() })],
      [...notesWith(["own"]), table("tags", { name: text() })],
    ]],
    merged: [...notesWith(["own"]), table("tags", { name: text() })],
  },
];

for (const { name, base, branches, merged } of SWITCHED_OFF) {
  postgresTest(`A branch cannot turn row-level security off if another ${name}`, async () => {
    await using generator = open(await cluster.createDatabase());
    const start = await generateEach(generator, [], "start", [base]);
    const ours = await generateEach(generator, start, "a", branches[0]!);
    const theirs = await generateEach(generator, start, "b", branches[1]!);
    const both = [...start, ...ours, ...theirs].sort((a, b) => a.name < b.name ? -1 : 1);
    const joined = [...both, (await mergeMigrations(both, merged, "merge", {}, generator))!];
    const later = await generateEach(generator, joined, "later", [
      [...notesWith(["next"]), ...merged.slice(1)],
      [...notesWith([]), ...merged.slice(1)],
    ]);

    const options = { allowLoss: true };
    let refusals = 0;
    for (const first of [ours, theirs]) {
      await using db = open(await cluster.createDatabase());
      await migrateUp(db, [...start, ...first], options);
      const refusal = await migrateUp(db, both, options).then(() => undefined, (error) => error);
      if (refusal !== undefined) {
        assertStringIncludes(refusal.message, "conflict: one turns off the row-level security of");
        refusals++;
        await migrateUp(db, joined, options);
      }
      assertEquals((await checkSchema(db, merged)).statements, []);

      await migrateUp(db, [...joined, ...later], options);
      assertEquals(await findBranches([...joined, ...later], db), undefined);
    }
    assertGreater(refusals, 0);
  });
}

postgresTest("A migration may turn off row-level security whose uses it has all seen", async () => {
  await using db = open(await cluster.createDatabase());
  const start = await generateEach(db, [], "start", [notesWith([])]);
  const both = [
    ...start,
    ...await generateEach(db, start, "a", [notesWith(["own"])]),
    ...await generateEach(db, start, "b", [notesWith(["shared"])]),
  ];
  const later = await generateEach(db, both, "later", [
    notesWith(["own", "shared", "third"], true),
    notesWith([]),
    notesWith(["own"]),
  ]);

  assertEquals((await findBranches([...both, ...later], db))?.conflicts, []);
  await migrateUp(db, [...both, ...later], { allowLoss: true });
  assertEquals((await checkSchema(db, notesWith(["own"]))).statements, []);
});

const switchByHand = (name: string, ...actions: string[]) => ({
  name,
  up: actions.map((one) => `alter table notes ${one} row level security;`).join("\n"),
  down: "",
});

/** Expects a refusal whichever branch a database has, and that a merge then settles it. */
async function assertConflict(start: Migration[], branches: Migration[], merged: TableBase[]) {
  const both = [...start, ...branches];
  const options = { allowLoss: true };
  for (const first of branches) {
    await using db = open(await cluster.createDatabase());
    const merge = (await mergeMigrations(both, merged, "merge", {}, db))!;
    await migrateUp(db, [...start, first], options);
    await assertRejects(() => migrateUp(db, both, options), DatabaseError, "one turns off the row");

    await migrateUp(db, [...both, merge], options);
    assertEquals((await checkSchema(db, merged)).statements, []);
  }
}

postgresTest("Branches also conflict over a switch that was turned on by hand", async () => {
  await using db = open(await cluster.createDatabase());
  const start = await generateEach(db, [], "start", [notesWith([])]);
  start.push(switchByHand("0002_on", "enable"));
  const off = [table("notes", { owner: text() }, () => ({ rowSecurity: false }))];
  const branches = [
    ...await generateEach(db, start, "a", [off]),
    ...await generateEach(db, start, "b", [notesWith(["own"])]),
  ];
  await assertConflict(start, branches, notesWith(["own"]));

  const line = [...start, branches[1]!];
  line.push(...await generateEach(db, line, "off", [off]));
  assertEquals(await findBranches(line, db), undefined);
});

postgresTest(
  "A hand-written migration conflicts if it leaves off another branch's switch",
  async () => {
    await using db = open(await cluster.createDatabase());
    const merged = notesWith(["own", "shared"]);
    const [start, shared] = await generateEach(db, [], "b", [notesWith(["own"]), merged]);
    const withBom = { ...shared!, up: `\uFEFF${shared!.up.replace(/^(.*\n)(.*\n)/, "$2$1")}` };
    await assertConflict([start!], [switchByHand("0002_a", "disable"), withBom], merged);

    const paused = [start!, switchByHand("0002_a", "disable", "enable"), shared!];
    assertEquals((await findBranches(paused, db))?.conflicts, []);
    const line = [start!, shared!, switchByHand("0003_off", "disable")];
    line.push(...await generateEach(db, line, "on", [notesWith(["own", "shared", "third"])]));
    assertEquals(await findBranches(line, db), undefined);
  },
);

postgresTest("A branch that turned a switch off cannot be reverted under its merge", async () => {
  await using db = open(await cluster.createDatabase());
  const start = await generateEach(db, [], "start", [notesWith(["own"])]);
  const history = [
    ...start,
    ...await generateEach(db, start, "a", [notesWith([])]),
    ...await generateEach(db, start, "b", [notesWith(["own", "shared"])]),
  ];
  history.push((await mergeMigrations(history, notesWith(["shared"]), "merge", {}, db))!);
  await migrateUp(db, history, { allowLoss: true });

  await assertRejects(
    () => migrateDown(db, history, { name: "0002_a", allowLoss: true }),
    DatabaseError,
    "0004_merge needs it; revert that first",
  );
});

postgresTest("A branch cannot drop a table that another guards", async () => {
  await using db = open(await cluster.createDatabase());
  const tags = table("tags", { name: text() });
  const start = await generateEach(db, [], "start", [[tags, ...notesWith([])]]);
  const guarded = await generateEach(db, start, "a", [[tags, ...notesWith(["own"])]]);
  const dropped = await generateEach(db, start, "b", [[tags]]);
  const renumbered = { ...dropped[0]!, name: "0003_b" };
  await assertRejects(
    () => migrateUp(db, [...start, ...guarded, renumbered], { allowLoss: true }),
    DatabaseError,
    "0002_a and 0003_b conflict: one drops the table notes, and the other guards it",
  );

  const later = await generateEach(db, [...start, ...guarded], "later", [[tags]]);
  await migrateUp(db, [...start, ...guarded, ...later], { allowLoss: true });
  assertEquals((await checkSchema(db, [tags])).statements, []);
});

const tags = table("tags", { name: text() });
const archiveWith = (policies: string[]) =>
  table("archive", { owner: text() }, (t) => ({
    policies: policies.map((name) => policy(name, { using: matchesSetting(t.owner, "app.user") })),
  }));
const owners = orm.view("owners", { owner: text() }, orm.sql`SELECT owner FROM notes`);
const RENAME = { tables: { notes: "archive" } };
const REPLACE = "ALTER TABLE notes RENAME TO archive; CREATE TABLE notes (owner text);";

/** Ways around the guard of another branch, each with the merged models. */
const OPENINGS: {
  name: string;
  base?: string[];
  open(
    db: Database,
    history: Migration[],
    extra: TableBase[],
  ): Promise<Migration | undefined> | string;
  merged: TableBase[];
}[] = [
  {
    name: "replaces the table",
    open: (db, history, extra) =>
      generateMigration(history, [archiveWith([]), ...notesWith([]), ...extra], "b", RENAME, db),
    merged: [archiveWith([]), ...notesWith(["shared"])],
  },
  {
    name: "replaces the table by hand",
    open: () => REPLACE,
    merged: [archiveWith(["shared"]), ...notesWith([])],
  },
  {
    name: "adds a view of the table",
    open: (db, history, extra) =>
      generateMigration(history, [...notesWith([]), owners, ...extra], "b", {}, db),
    merged: [...notesWith(["shared"]), owners],
  },
  {
    name: "turns it off by hand",
    base: ["own"],
    open: () => "ALTER TABLE notes DISABLE ROW LEVEL SECURITY;",
    merged: notesWith(["own", "shared"]),
  },
];

for (const { name, base = [], open: opening, merged } of OPENINGS) {
  postgresTest(`A branch that adds a policy conflicts with one that ${name}`, async () => {
    await using generator = open(await cluster.createDatabase());
    const start = await generateEach(generator, [], "start", [notesWith(base)]);
    const ours = await generateEach(generator, start, "a", [notesWith([...base, "shared"])]);

    // With a further migration, the two have different numbers.
    for (const extra of [[], [tags]]) {
      const theirs = await generateEach(
        generator,
        start,
        "b",
        extra.map((one) => [...notesWith(base), one]),
      );
      const up = await opening(generator, [...start, ...theirs], extra);
      theirs.push(typeof up === "string" ? { name: `000${theirs.length + 2}_b`, up } : up!);
      const both = [...start, ...ours, ...theirs];
      const merge = (await mergeMigrations(both, [...merged, ...extra], "merge", {}, generator))!;

      const options = { allowLoss: true };
      for (const first of [ours, theirs]) {
        await using db = open(await cluster.createDatabase());
        await migrateUp(db, [...start, ...first], options);
        await assertRejects(() => migrateUp(db, both, options), DatabaseError, "conflict: one ");
        await migrateUp(db, [...both, merge], options);
        assertEquals((await checkSchema(db, [...merged, ...extra])).statements, []);
      }
    }
  });
}

postgresTest("A migration may replace a table whose guards it has all seen", async () => {
  await using db = open(await cluster.createDatabase());
  const start = await generateEach(db, [], "start", [notesWith([])]);
  const history = [
    ...start,
    ...await generateEach(db, start, "a", [notesWith(["own"])]),
    ...await generateEach(db, start, "b", [[...notesWith([]), tags]]),
  ];
  const replaced = [archiveWith(["own"]), ...notesWith([]), tags];
  history.push((await generateMigration(history, replaced, "replace", RENAME, db))!);
  const guarded = [archiveWith(["own"]), ...notesWith(["own"]), tags];
  history.push(...await generateEach(db, history, "guard", [guarded]));
  await migrateUp(db, history);
  assertEquals((await checkSchema(db, guarded)).statements, []);
});
