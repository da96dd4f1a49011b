import { assertEquals, assertStringIncludes } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { stub } from "@std/testing/mock";
import { existsSync } from "node:fs";
import process from "node:process";
import { makeCertificates } from "../_internal/testing/certificates.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { main } from "./cli.ts";
import { JobQueue, jobTables } from "./jobs.ts";
import { open } from "./mod.ts";
import { cluster, freePort, postgresTest } from "./postgres/_test_cluster.ts";
import { PostgresConnection } from "./postgres/mod.ts";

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

ifAllowed.test("`main()` generates, applies, checks and takes back migrations", async () => {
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
    assertEquals((await migrate("down")).lines, ["took back 0001_start"]);
    assertEquals((await running("introspect", database)).lines.length, 1);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("`main()` takes `engine:` for PostgreSQL, and no unknown URL for SQLite", async () => {
  using folder = temporaryFolder();
  const models = fromFileUrl(new URL("./examples/tasks.ts", import.meta.url));
  const dir = `${folder.path}/m`;
  const data = `${folder.path}/data`;
  const migrate = async (url: string, ...args: string[]) =>
    (await running("migrate", ...args, "--dir", dir, "--database", url, "--models", models)).code;

  for (const url of ["mysql://127.0.0.1/app", "POSTGRES://127.0.0.1/app", "engine:", "app.db"]) {
    assertEquals(await migrate(url, "generate", "start"), 2, url);
  }
  assertEquals(await migrate(`engine:${data}`, "generate", "start"), 0);
  assertStringIncludes(await Deno.readTextFile(`${dir}/0001_start.up.sql`), "AS IDENTITY");
  assertEquals(await migrate(`engine:${data}`, "status"), 0);
  assertEquals(await migrate(`engine:${data}`, "adopt"), 1);
  assertEquals(existsSync(data), false);

  assertEquals(await migrate(`engine:${data}`, "up"), 0);
  assertEquals(await migrate(`engine:${data}`, "check", "--shadow-database", "engine::memory:"), 0);
});

ifAllowed.test("The commands refuse models that SQLite treats differently (Deno)", async () => {
  using folder = temporaryFolder();
  const models = `${folder.path}/models.ts`;
  await Deno.writeTextFile(
    models,
    `import { interval, table } from "${new URL("./mod.ts", import.meta.url)}";
    export const plans = table("plans", { term: interval().unique() });`,
  );
  const dir = ["--dir", `${folder.path}/m`];
  const database = ["--database", `sqlite:${folder.path}/a.db`];
  const commands = [
    ["generate", "start", ...dir],
    ["generate", "start", ...dir, ...database],
    ["merge", ...dir],
    ["check", ...dir, ...database],
    ["push", "--dry-run", ...database],
    ["push", ...database],
  ];
  for (const words of commands) {
    const { code, lines } = await running("migrate", ...words, "--models", models);
    assertEquals(code, 1, words.join(" "));
    assertStringIncludes(lines.join(), "the unique key plans.term on SQLite");
  }
  assertEquals(existsSync(`${folder.path}/m`), false);
});

ifAllowed.test("`main()` gives 2 for a wrong command line and 1 for a failure", async () => {
  for (
    const args of [
      [],
      ["fly"],
      ["sql", "shell"],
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

ifAllowed.test("`main()` adopts a database, pushes models to it, and makes no file that is looked at", async () => {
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
    "-- loses: all tasks\nDROP TABLE tasks;",
  );
  await Deno.writeTextFile(`${folder}/m/0002_drop.down.sql`, "");
  assertEquals((await migrate("up", "--allow-loss-of", "table other")).code, 1);
  assertEquals((await migrate("up", "--allow-loss-of", "all tasks")).lines, [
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

ifAllowed.test("`main()` names a missing folder of migrations, and files that it skips", async () => {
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

/** Runs the command line with a text as its standard input. */
async function piping(input: string, ...args: string[]): ReturnType<typeof running> {
  const real = Object.getOwnPropertyDescriptor(Deno, "stdin")!;
  const value = { readable: new Response(input).body, isTerminal: () => false };
  Object.defineProperty(Deno, "stdin", { value, configurable: true });
  try {
    return await running(...args);
  } finally {
    Object.defineProperty(Deno, "stdin", real);
  }
}

Deno.test("`main()` runs piped statements to their end, and gives 1 if one has failed", async () => {
  const cases: [input: string, code: number, printed: number][] = [
    ["CREATE TABLE t (a);\nSELECT 7 AS seven", 0, 1],
    ["SELEC;\nSELECT 7 AS seven;\n", 1, 1],
    ["SELECT 7 AS seven;\n\\q\nSELECT 7 AS seven;\n", 0, 1],
    ["SELEC;\n\\q\nSELECT 7 AS seven;\n", 1, 0],
  ];
  for (const [input, code, printed] of cases) {
    const result = await piping(input, "shell", "sqlite::memory:");
    const count = result.lines.join().split("seven").length - 1;
    assertEquals([result.code, count, result.lines.includes("")], [code, printed, false], input);
  }
});

ifAllowed.test("`main()` gives the engine its options, and repairs its folder", async () => {
  using folder = temporaryFolder();
  const shell = async (input: string, ...args: string[]) =>
    (await piping(input, "postgres", "shell", ...args)).lines.join("\n");
  const version = "SELECT current_setting('server_version_num')::int / 10000 AS v";
  assertEquals(await shell(version, "--csv"), "v\n15");
  assertEquals(JSON.parse(await shell(version, "--json", "--pg-version", "13")), [{ v: 13 }]);
  assertEquals(await shell("SELECT 'a' < 'B' AS v", "--csv", "--locale", "en_US.UTF-8"), "v\nt");
  const fill = "CREATE TABLE t AS SELECT generate_series(1, 3000)";
  assertStringIncludes(await shell(fill, "--max-query-bytes", "20000"), "maxQueryBytes (20000)");
  assertStringIncludes(await shell(fill, "--max-database-bytes", "20000"), "maxDatabaseBytes");
  assertStringIncludes(await shell("CREATE TABLE t (a int)", folder.path), `in ${folder.path}`);
  assertEquals((await running("postgres", "repair", "--data", folder.path)).code, 0);
  assertEquals(await shell("SELECT count(*) FROM t", "--csv", "--data", folder.path), "count\n0");
});

ifAllowed.test("`main()` says what is wrong with its flags", async () => {
  using folder = temporaryFolder();
  const [secret, empty] = [`${folder.path}/secret`, `${folder.path}/empty.js`];
  Deno.writeTextFileSync(secret, "x");
  Deno.writeTextFileSync(empty, "export const a = null, b = 1, c = {};");
  const models = fromFileUrl(new URL("./examples/tasks.ts", import.meta.url));
  const generate = ["migrate", "generate", "x", "--dir", folder.path, "--models"];
  const cases: [args: string[], reason: string][] = [
    [["postgres", "shell", "--json", "--csv"], "either"],
    [["postgres", "shell", "--pg-version", "12"], "from 13 to 18"],
    [["postgres", "shell", "--max-query-bytes", "0"], "above 0"],
    [["postgres", "shell", "--data", folder.path, "b"], 'argument "b"'],
    [["postgres", "repair"], "folder is missing"],
    [["postgres", "serve", "--port", "0", "--tls-ca", secret], "needs --tls-cert"],
    [["postgres", "serve", "--port", "0", "--password", "x", "--password-file", secret], "both"],
    [[...generate, empty], "exports no table"],
    [[...generate, models, "--was", "a=text"], "TABLE.COLUMN=KIND"],
    ...["a", "a=", "=b", "a=b=c"].map((word): [string[], string] => [
      [...generate, models, "--rename", word],
      "OLD=NEW",
    ]),
  ];
  for (const [args, reason] of cases) {
    const { code, lines } = await running(...args);
    assertEquals(code, 2, args.join(" "));
    assertStringIncludes(lines.join(), reason);
  }
});

ifAllowed.test("`main()` renames tables and columns, and takes as many steps as it is told", async () => {
  using folder = temporaryFolder();
  const models = `${folder.path}/models.js`;
  Deno.writeTextFileSync(
    models,
    `import { table, text } from "${import.meta.resolve("./mod.ts")}";
    export const b = table("b", { y: text() });`,
  );
  const dir = `${folder.path}/m`;
  Deno.mkdirSync(dir);
  Deno.writeTextFileSync(`${dir}/0001_a.up.sql`, 'CREATE TABLE "a" (\n  "x" TEXT\n);');
  const migrate = (...args: string[]) =>
    running("migrate", ...args, "--dir", dir, "--database", `sqlite:${folder.path}/a.db`);
  await migrate("generate", "b", "--models", models, "--rename", "a=b", "--rename", "b.x=y");
  assertEquals(Deno.readTextFileSync(`${dir}/0002_b.up.sql`).match(/RENAME .*/g), [
    'RENAME TO "b";',
    'RENAME COLUMN "x" TO "y";',
  ]);
  assertEquals((await migrate("up", "--steps", "1")).lines, ["applied 0001_a"]);
  assertEquals(JSON.parse((await migrate("status", "--json")).lines[0]!), [
    { name: "0001_a", state: "applied" },
    { name: "0002_b", state: "pending" },
  ]);
  assertEquals(await migrate("check"), { code: 1, lines: ["The migration 0002_b is pending"] });
});

ifAllowed.test("`main()` serves the engine until a signal, and prints only a random password", async () => {
  using folder = temporaryFolder();
  const { cert, key } = makeCertificates();
  const [pem, hba] = [`${folder.path}/both.pem`, `${folder.path}/hba`];
  Deno.writeTextFileSync(pem, `${cert}${key}\n`);
  Deno.writeTextFileSync(hba, "hostssl all all 127.0.0.1/32 password");
  const secured = ["--tls-cert", pem, "--tls-key", pem, "--hba", hba, "--socket-dir", folder.path];
  for (const flags of [[], ["--password", "secret", ...secured]]) {
    const printed = Promise.withResolvers<string>();
    using _log = stub(console, "log", printed.resolve);
    using _env = stub(Deno.env, "get", () => undefined);
    const before = process.listeners("SIGTERM");
    const serving = main(["postgres", "serve", "--port", "0", ...flags]);
    const url = new URL((await printed.promise).replace("Listening on ", ""));
    try {
      const isSecured = flags.length > 0;
      await using client = await PostgresConnection.connect({
        host: url.hostname,
        port: Number(url.port),
        password: url.password || "secret",
        ...isSecured && { allowCleartextPassword: true, requireAuthentication: ["password"] },
      });
      const hasSocket = existsSync(`${folder.path}/.s.PGSQL.${url.port}`);
      assertEquals([client.encrypted, hasSocket, url.password === ""], Array(3).fill(isSecured));
    } finally {
      process.listeners("SIGTERM").find((one) => !before.includes(one))!("SIGTERM");
    }
    assertEquals(await serving, 0);
  }
});

/** Writes the models of a table `users` with these columns, and returns the flags for its project. */
function projectWith(folder: string, columns: string): string[] {
  const models = `${folder}/${crypto.randomUUID()}.ts`;
  const source = `import * as orm from "${import.meta.resolve("./mod.ts")}";
    export const users = orm.table("users", { id: orm.integer().primaryKey(), ${columns} });`;
  Deno.writeTextFileSync(models, source);
  return ["--models", models, "--dir", `${folder}/m`, "--database", `sqlite:${folder}/a.db`];
}

/** Generates a start, and a migration on each of two branches. The database has the first branch. */
async function makeBranches(folder: string, first: string, second: string): Promise<void> {
  await running("migrate", "generate", "start", ...projectWith(folder, "name: orm.text()"));
  await running("migrate", "generate", "b", ...projectWith(folder, second));
  const files = ["0002_b.up.sql", "0002_b.down.sql"];
  for (const file of files) Deno.renameSync(`${folder}/m/${file}`, `${folder}/${file}`);

  await running("migrate", "generate", "a", ...projectWith(folder, first));
  await running("migrate", "up", ...projectWith(folder, first));
  for (const file of files) Deno.renameSync(`${folder}/${file}`, `${folder}/m/${file}`);
}

/** Runs the command that a report of branches ends with. */
function runAdvice(lines: readonly string[]) {
  const advice = lines.find((line) => line.startsWith("To join them: "))!;
  const words = advice.slice(advice.indexOf("migrate merge")).split(" ");
  return running(...words.map((word) => word.replace(/^"(.*)"$/, "$1")));
}

ifAllowed.test("`migrate check` and `generate` report branches, and the command that joins them", async () => {
  using folder = temporaryFolder();
  const [phone, name] = ["phone: orm.text()", 'name: orm.text().notNull().default("x")'];
  await makeBranches(folder.path, `name: orm.text(), ${phone}`, name);
  const flags = projectWith(folder.path, `${name}, ${phone}`);

  const report = ["The migrations have branches: 0002_a, 0002_b", "They do not conflict."];
  assertEquals((await running("migrate", "generate", "x", ...flags)).lines.slice(0, 2), report);
  const { code, lines } = await running("migrate", "check", ...flags);
  assertEquals([code, lines.slice(0, 2)], [1, report]);

  assertStringIncludes((await runAdvice(lines)).lines[0]!, "0004_merge.up.sql");
  assertEquals((await running("migrate", "up", ...flags)).lines, [
    "applied 0002_b",
    "applied 0004_merge",
  ]);
  assertEquals(await running("migrate", "check", ...flags), {
    code: 0,
    lines: ["The database is as the migrations and the models say."],
  });
});

ifAllowed.test("`migrate merge --replace` generates a conflicting migration again", async () => {
  using folder = temporaryFolder();
  const columns = "name: orm.text(), age: orm.integer()";
  await makeBranches(folder.path, columns, `${columns}, city: orm.text()`);
  const flags = projectWith(folder.path, `${columns}, city: orm.text()`);

  const { code, lines } = await running("migrate", "generate", "x", ...flags);
  assertEquals(code, 1);
  assertStringIncludes(lines[1]!, "0002_a and 0002_b conflict");
  assertEquals((await running("migrate", "merge", ...flags)).code, 1);
  assertEquals((await running("migrate", "merge", "--replace", "0002_a", ...flags)).code, 1);
  assertEquals((await running("migrate", "merge", "--replace", "0002_c", ...flags)).code, 2);

  assertEquals((await runAdvice(lines)).code, 0);
  assertEquals(existsSync(`${folder.path}/m/0002_b.up.sql.replaced`), true);
  assertEquals((await running("migrate", "up", ...flags)).lines, ["applied 0003_merge"]);
  assertEquals((await running("migrate", "check", ...flags)).code, 0);
});

ifAllowed.test("`migrate up --allow-newer` accepts the database of a newer release", async () => {
  using folder = temporaryFolder();
  await makeBranches(
    folder.path,
    "name: orm.text(), age: orm.integer()",
    "name: orm.text().unique()",
  );
  for (const name of ["0002_a", "0002_b"]) {
    for (const way of ["up", "down"]) Deno.removeSync(`${folder.path}/m/${name}.${way}.sql`);
  }
  const flags = projectWith(folder.path, "");

  assertEquals((await running("migrate", "up", ...flags)).code, 1);
  const { code, lines } = await running("migrate", "up", "--allow-newer", ...flags);
  assertEquals(code, 0);
  assertStringIncludes(lines[0]!, "the database has newer migrations");
  assertStringIncludes(lines[0]!, "0002_a");
});

ifAllowed.test("`migrate generate` asks for consent to a loss, and `up` then needs no flag", async () => {
  using folder = temporaryFolder();
  await running("migrate", "generate", "start", ...projectWith(folder.path, "name: orm.text()"));
  const flags = projectWith(folder.path, "");
  assertStringIncludes((await running("migrate", "generate", ...flags)).lines[0]!, "a title");

  const { code, lines } = await running("migrate", "generate", "drop", ...flags);
  assertEquals([code, lines.length], [1, 1]);
  assertStringIncludes(lines[0]!, "0002_drop");
  assertStringIncludes(lines[0]!, '--allow-loss-of "column users.name"');

  await running("migrate", "generate", "drop", "--allow-loss", ...flags);
  const { lines: applied } = await running("migrate", "up", ...flags);
  assertEquals(applied, ["applied 0001_start", "applied 0002_drop"]);
});

ifAllowed.test("`migrate check` and `generate` say how to keep a unique rule for all letters", async () => {
  using folder = temporaryFolder();
  const modelWith = (call: string) =>
    `a: orm.text() }, (t) => ({
    indexes: [{ name: "k", unique: true, columns: [${call}] }] })); void ({`;
  const first = projectWith(folder.path, modelWith("orm.lower(t.a)"));
  await running("migrate", "generate", "start", ...first);
  await running("migrate", "up", ...first);

  const flags = projectWith(folder.path, modelWith("orm.sql`lower(${t.a})`"));
  for (const command of [["check"], ["generate", "next"]]) {
    const { code, lines } = await running("migrate", ...command, ...flags);
    assertEquals(code, 1);
    assertStringIncludes(lines.at(-1)!, "guard users: unique (a) ignores only the case of A to Z.");
    assertStringIncludes(lines.at(-1)!, "the builder lower()");
  }
});

ifAllowed.test("`migrate check` introduces the statements that the models need", async () => {
  using folder = temporaryFolder();
  await running("migrate", "push", ...projectWith(folder.path, "name: orm.text()"));
  const { code, lines } = await running("migrate", "check", ...projectWith(folder.path, ""));
  assertEquals([code, lines[0]], [1, "The database differs from the models by these statements:"]);
  assertEquals(lines.includes('  DROP TABLE "users";'), true);
});

ifAllowed.test("`migrate down --name` reverts a migration so that `merge` can replace it", async () => {
  using folder = temporaryFolder();
  const columns = "name: orm.text(), age: orm.integer()";
  await makeBranches(folder.path, columns, "name: orm.text().unique()");
  const flags = projectWith(folder.path, columns);
  await running("migrate", "up", ...flags);

  const refusal = await running("migrate", "merge", "--replace", "0002_a", ...flags);
  assertStringIncludes(refusal.lines[0]!, "migrate down --name 0002_a");
  assertEquals(await running("migrate", "down", "--name", "0002_a", "--allow-loss", ...flags), {
    code: 0,
    lines: ["took back 0002_a"],
  });
});

postgresTest("`main()` logs in with `PGPASSWORD`, unless the URL has a password", async () => {
  const url = await cluster.createDatabase();
  try {
    Deno.env.set("PGPASSWORD", cluster.password);
    assertEquals((await running("introspect", url.replace(`:${cluster.password}@`, "@"))).code, 0);
    Deno.env.set("PGPASSWORD", "wrong");
    assertEquals((await running("introspect", url)).code, 0);
  } finally {
    Deno.env.delete("PGPASSWORD");
  }
}, { needsPrivate: true });

ifAllowed.test("`main()` lists, retries and cancels jobs", async () => {
  using folder = temporaryFolder();
  const database = `sqlite:${folder.path}/a.db`;
  await using db = open(database);
  await db.createTables(...jobTables());
  const queue = new JobQueue();
  const mail = queue.define("mail", {
    retries: 0,
    run: () => Promise.reject(new Error("Bounced")),
  });
  const id = (await mail.enqueue(db, undefined, { runAt: new Date(0) }))!;
  await queue.runDue(db);

  const jobs = (...args: string[]) => running("jobs", ...args, "--database", database);
  const [line] = (await jobs("list", "--state", "failed")).lines;
  assertEquals(line!.split(/ {2,}/), [
    id,
    "mail",
    "failed",
    new Date(0).toJSON(),
    "Error: Bounced",
  ]);
  assertEquals(await jobs("retry", id), { code: 0, lines: [`retried ${id}`] });
  assertEquals((await jobs("retry", id)).code, 1);
  assertEquals(await jobs("cancel", id), { code: 0, lines: [`cancelled ${id}`] });
  assertEquals(JSON.parse((await jobs("list", "--json")).lines[0]!)[0].state, "cancelled");
  assertEquals((await jobs("list", "--state", "lost")).code, 2);

  const replaced = (await mail.enqueue(db, undefined, { key: "a" }))!;
  await queue.cancel(db, replaced);
  await mail.enqueue(db, undefined, { key: "a" });
  const { code, lines } = await jobs("retry", replaced, id);
  assertEquals([code, lines.at(-1)], [1, `retried ${id}`]);

  assertEquals(await jobs("list", "--state", "scheduled"), { code: 0, lines: [] });
  assertEquals((await jobs("cancel", "--name", "other")).lines, ["cancelled 0 jobs"]);
  assertEquals((await jobs("cancel", "--name", "mail", "--key", "a")).lines, ["cancelled 1 job"]);
  await jobs("cancel", id);
  await queue.retry(db, replaced);
  assertEquals((await jobs("retry", "--state", "cancelled")).lines, ["retried 1 job"]);
  assertEquals((await jobs("cancel")).code, 2);
  assertEquals((await jobs("cancel", id, "--name", "mail")).code, 2);
});
