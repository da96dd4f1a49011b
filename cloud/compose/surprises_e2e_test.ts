/** Commands that must neither delete nor hide data that they were not aimed at, nor report false success. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { open, sql } from "../../orm/mod.ts";
import { type HostedProject, hostedProjectWith } from "./_test_hosted_project.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

function postgres(name: string, keys: string, variables = "POSTGRES_PASSWORD: pw"): string {
  return `services:\n  ${name}: { ports: ["5432"], environment: { ${variables} }, ${keys} }\nvolumes: { pg: }`;
}

function rewrite(project: HostedProject, text: string): void {
  writeFileSync(join(project.path, "compose.yaml"), text);
}

async function urlAfterUp(
  project: HostedProject,
  words = "up -d",
  service = "db",
): Promise<string> {
  return urlsIn(await project.ok(words))[service]!;
}

const ON_16 = 'image: "postgres:16", volumes: ["pg:/var/lib/postgresql/data"]';

ifAllowed.test("`reset` keeps to its file, and commands that delete name each volume", async () => {
  await using project = projectWith({
    "compose.yaml": `name: shop\n${postgres("db", ON_16)}`,
    "compose.test.yaml": `name: shop\n${postgres("testdb", 'image: "postgres:16"')}`,
  });
  await countVisit(await urlAfterUp(project));
  await project.ok("stop");

  await project.ok("up -d -f compose.test.yaml");
  const reset = await project.ok("reset -y -f compose.test.yaml");
  assertEquals(reset.trim(), "Started anew, without their earlier data: testdb.");
  await project.ok("stop -f compose.test.yaml");
  assertEquals(await countVisit(await urlAfterUp(project)), 2);

  assertStringIncludes(await project.ok("reset -y"), "db (volume shop_pg)");
  assertStringIncludes((await project.gw("reset")).stderr, "db (volume shop_pg)");
  assertStringIncludes(await project.ok("down -v"), "Deleted the volume shop_pg.");
  await project.ok("up -d");
  assertStringIncludes((await project.gw("compose down -v")).stderr, " Volume shop_pg Removed");
});

ifAllowed.test("a new mount point does not hide a volume's data in silence", async () => {
  await using project = hostedProjectWith({ "compose.yaml": postgres("db", ON_16) });
  await countVisit(await urlAfterUp(project));

  const on18 = 'image: "postgres:18", volumes: ["pg:/var/lib/postgresql"]';
  rewrite(project, postgres("db", on18));
  const refused = await project.gw("up -d");
  assertEquals(refused.code, 1);
  const [advice] = /PGDATA=\S+(?=,)/.exec(refused.stderr) ?? [refused.stderr];

  rewrite(project, postgres("db", on18, `POSTGRES_PASSWORD: pw, ${advice.replace("=", ": ")}`));
  assertEquals(await countVisit(await urlAfterUp(project)), 2);

  const moved = "POSTGRES_PASSWORD: pw, PGDATA: /var/lib/postgresql/data/pgdata";
  rewrite(project, postgres("db", ON_16, moved));
  assertMatch((await project.gw("up -d")).stderr, /db starts empty.*pg has data at its root/);
});

ifAllowed.test("the login of an image counts only at the first start", async () => {
  await using project = projectWith({ "compose.yaml": postgres("db", ON_16) });
  {
    await using db = open(await urlAfterUp(project));
    await db.run(sql`CREATE ROLE app LOGIN PASSWORD 'limited'`);
  }

  const changed = "POSTGRES_USER: app, POSTGRES_PASSWORD: new, POSTGRES_DB: other";
  rewrite(project, postgres("db", ON_16, changed));
  const { stdout, stderr } = await project.gw("up -d");
  const url = urlsIn(stdout)["db"]!;
  assertMatch(stderr, /db keeps the user, password and database of its first start/);
  assertMatch(url, /^postgres:\/\/postgres:pw@.*\/postgres$/);
  assertStringIncludes(await project.ok("env"), url);
  {
    await using db = open(url.replace("postgres:pw", "app:limited"));
    const counts = sql`SELECT (SELECT count(*)::int FROM pg_roles WHERE rolname = 'app') AS roles,
      (SELECT count(*)::int FROM pg_database WHERE datname = 'other') AS databases`;
    assertEquals(await db.query(counts), [{ roles: 1, databases: 0 }]);
  }

  await project.ok("reset -y");
  assertMatch(await project.ok("env"), /postgres:\/\/app:new@.*\/other/);
});

ifAllowed.test("what an init script writes to postgresql.conf takes effect, and stays", async () => {
  await using project = hostedProjectWith({
    "compose.yaml": postgres(
      "db",
      'image: "postgres:16", volumes: ["./a.sh:/docker-entrypoint-initdb.d/a.sh"]',
    ),
    "a.sh": 'echo "wal_level = logical" >> "$PGDATA/postgresql.conf"',
  });
  for (const words of ["up -d", "restart"]) {
    await project.ok(words);
    const show = ["exec", "db", "psql", "-U", "postgres", "-Atc", "SHOW wal_level"];
    assertEquals((await project.ok(show)).trim(), "logical");
  }
});

ifAllowed.test("a stack of another build takes only `stop`, which keeps its data", async () => {
  await using project = projectWith({ "compose.yaml": `name: shop\n${postgres("db", ON_16)}` });
  await countVisit(await urlAfterUp(project));
  const path = join(project.store, "shop", "stack.json");
  assert(existsSync(path));
  const info = JSON.parse(readFileSync(path, "utf8"));
  writeFileSync(path, JSON.stringify({ ...info, build: "9.0.0+x" }));

  let advice = "";
  for (const words of ["status", "snapshot list", "compose ps", "env", "logs", "down", "up -d"]) {
    const { code, stderr } = await project.gw(words);
    assertEquals(code, 1, words);
    assertStringIncludes(
      stderr,
      "Another build of groundwork runs these services (9.0.0+x;",
      words,
    );
    advice = stderr;
  }
  await project.ok(["stop", "--data", /stop --data '?(.*?)'?"/.exec(advice)![1]!]);
  assertEquals(await countVisit(await urlAfterUp(project)), 2);
  assertEquals((await project.gw("status")).stderr, "");
});
