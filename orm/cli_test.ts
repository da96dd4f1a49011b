import { assertEquals, assertStringIncludes } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { main } from "./cli.ts";
import { cluster, freePort, postgresTest } from "./postgres/_test_cluster.ts";

/** Runs the command line with what it prints caught. */
const running = async (...args: string[]) => {
  const { log, error } = console;
  const lines: string[] = [];
  console.log = console.error = (line: string) => void lines.push(line);
  try {
    const code = await main(args);
    return { code, lines };
  } finally {
    console.log = log;
    console.error = error;
  }
};

Deno.test("`main()` generates, applies, checks and takes back migrations", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const models = fromFileUrl(new URL("./examples/tasks.ts", import.meta.url));
    const database = `sqlite:${folder}/a.db`;
    const dir = `${folder}/m`;
    const migrate = (...args: string[]) =>
      running("migrate", ...args, "--dir", dir, "--database", database, "--models", models);
    assertEquals((await migrate("generate", "start")).code, 0);
    assertEquals(await migrate("generate", "again"), {
      code: 0,
      lines: ["Nothing to do: the migrations make what the models say."],
    });
    assertEquals(await migrate("status"), { code: 0, lines: ["pending  0001_start"] });
    assertEquals((await migrate("check")).code, 1);
    assertEquals((await migrate("up", "--dry-run")).lines, ["would have applied 0001_start"]);
    assertEquals(await migrate("up"), { code: 0, lines: ["applied 0001_start"] });
    assertEquals((await migrate("check")).code, 0);
    assertEquals((await migrate("down")).code, 1);
    assertEquals((await migrate("down", "--allow-loss")).lines, ["took back 0001_start"]);
    assertEquals((await running("introspect", database)).lines.length, 1);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("`main()` gives 2 for a wrong command line and 1 for a failure", async () => {
  for (
    const args of [
      [],
      ["fly"],
      ["sql", "serv"],
      ["postgres", "serv"],
      ["--nope"],
      ["shell"],
      ["shell", "mysql://x"],
      ["migrate"],
      ["migrate", "sideways"],
      ["migrate", "generate", "../x"],
      ["migrate", "up"],
      ["migrate", "up", "--database", "sqlite::memory:", "--steps", "0"],
      ["migrate", "generate", "x", "--dry-run"],
      ["migrate", "status", "--allow-loss", "--database", "sqlite::memory:"],
      ["shell", "sqlite::memory:", "--dry-run"],
    ]
  ) assertEquals((await running(...args)).code, 2, args.join(" "));
  assertEquals((await running("introspect", "sqlite:/nonexistent/x.db")).code, 1);
  assertEquals((await running("--help")).code, 0);
});

Deno.test("`main()` adopts a database, pushes models to it, and makes no file that is looked at", async () => {
  const folder = await Deno.makeTempDir();
  const models = fromFileUrl(new URL("./examples/tasks.ts", import.meta.url));
  const database = `sqlite:${folder}/a.db`;
  const migrate = (...args: string[]) =>
    running("migrate", ...args, "--dir", `${folder}/m`, "--database", database, "--models", models);
  for (const [verb, code] of [["status", 0], ["check", 1], ["adopt", 1], ["down", 0]] as const) {
    assertEquals((await migrate(verb)).code, code, verb);
  }
  assertEquals((await running("introspect", database)).code, 1);
  assertEquals([...Deno.readDirSync(folder)], []);
  assertStringIncludes((await migrate("push", "--dry-run")).lines[0]!, "CREATE TABLE");
  assertStringIncludes((await migrate("push")).lines[0]!, "CREATE TABLE");
  assertEquals((await migrate("push")).lines, ["Nothing to do."]);
  assertEquals(await migrate("adopt"), { code: 0, lines: ["adopted 0001_baseline"] });
  assertEquals((await migrate("check")).code, 0);
  assertEquals((await migrate("generate", "x")).lines, [
    "Nothing to do: the migrations make what the models say.",
  ]);
  assertStringIncludes((await migrate("down", "--allow-loss")).lines[0]!, "no way back");
  await Deno.writeTextFile(
    `${folder}/m/0002_drop.up.sql`,
    "-- loses: table tasks\nDROP TABLE tasks;",
  );
  await Deno.writeTextFile(`${folder}/m/0002_drop.down.sql`, "");
  assertEquals((await migrate("up", "--allow-loss-of", "table other")).code, 1);
  assertEquals((await migrate("up", "--allow-loss-of", "table tasks")).lines, [
    "applied 0002_drop",
  ]);
  await Deno.remove(folder, { recursive: true });
});

postgresTest(
  "`main()` generates and applies migrations on PostgreSQL, and reads models from it",
  async () => {
    const folder = await Deno.makeTempDir();
    try {
      const models = fromFileUrl(new URL("./examples/tasks.ts", import.meta.url));
      const database = await cluster.createDatabase();
      const migrate = (...args: string[]) =>
        running(
          "migrate",
          ...args,
          "--dir",
          `${folder}/m`,
          "--database",
          database,
          "--models",
          models,
        );
      assertEquals((await migrate("generate", "start")).code, 0);
      assertStringIncludes(
        await Deno.readTextFile(`${folder}/m/0001_start.up.sql`),
        "GENERATED BY DEFAULT AS IDENTITY",
      );
      assertEquals((await migrate("check")).code, 1);
      assertEquals((await migrate("up", "--dry-run")).lines, ["would have applied 0001_start"]);
      assertEquals(await migrate("up"), { code: 0, lines: ["applied 0001_start"] });
      assertEquals((await migrate("check")).code, 0);
      assertEquals((await migrate("generate", "again")).lines, [
        "Nothing to do: the migrations make what the models say.",
      ]);
      const { code, lines } = await running("introspect", database);
      assertEquals(code, 0);
      assertStringIncludes(lines[0]!, 'table("tasks"');
      assertEquals((await migrate("down", "--allow-loss")).lines, ["took back 0001_start"]);
      const nobody = `postgres://nobody:x@127.0.0.1:${freePort()}/none`;
      assertEquals((await running("introspect", nobody)).code, 1);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
);

Deno.test("`main()` names a missing folder of migrations, and files that it skips", async () => {
  const folder = await Deno.makeTempDir();
  const dir = `${folder}/m`;
  const up = async (code: number, message: string) => {
    const result = await running("migrate", "up", "--dir", dir, "--database", "sqlite::memory:");
    assertEquals(result.code, code);
    assertStringIncludes(result.lines[0]!, message);
  };
  try {
    await up(1, `${dir}: the folder does not exist`);
    await Deno.mkdir(dir);
    await up(0, "Nothing to do.");
    await Deno.writeTextFile(`${dir}/001_init.sql`, "SELECT 1");
    await up(1, "001_init.sql");
    await Deno.writeTextFile(`${dir}/002_next.up.sql`, "SELECT 1");
    await up(0, `skipped ${dir}/001_init.sql`);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
