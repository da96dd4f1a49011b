import { assertEquals, assertStringIncludes } from "@std/assert";
import { fromFileUrl, toFileUrl } from "@std/path";
import { runInNewContext } from "node:vm";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { open } from "../mod.ts";
import { denoRun } from "../testdata/deno_run.ts";

async function deno(...args: string[]): Promise<{ stdout: string; stderr: string }> {
  const output = await new Deno.Command(Deno.execPath(), { args }).output();
  const decoder = new TextDecoder();
  const [stdout, stderr] = [decoder.decode(output.stdout), decoder.decode(output.stderr)];
  assertEquals(output.code, 0, stderr);
  return { stdout, stderr };
}

ifAllowed.test("a bundle holds the SQL engine that it imports, and starts no file that lies beside it", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const [, , , ...source] = denoRun("../testdata/bundled_app.ts", import.meta);
    const entry = fromFileUrl(source.pop()!);
    await deno("bundle", "--quiet", ...source, "-o", `${folder}/app.js`, entry);
    for (const name of ["_sqlite_worker.ts", "_query_process.ts"]) {
      await Deno.writeTextFile(`${folder}/${name}`, "console.error('started'); Deno.exit(1);");
    }
    const { stdout, stderr } = await deno("run", "-A", `${folder}/app.js`, `${folder}/a.db`);
    assertEquals(stderr, "");
    assertStringIncludes(stdout, '[{"n":1}]');
    assertStringIncludes(stdout, "from a bundle");
    assertStringIncludes(stdout, '[{"engine":2}]');
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("a bundle without the SQL engine names its import, and skips no trial", async () => {
  const advice = 'add import "@groundwork/std/servers/postgres"';
  using folder = temporaryFolder();
  const [, , , ...source] = denoRun("../testdata/bundled_migrations.ts", import.meta);
  const entry = fromFileUrl(source.pop()!);
  await deno("bundle", "--quiet", ...source, "-o", `${folder.path}/app.js`, entry);

  const outcomes = { postgres: "0002_a and 0002_b conflict", app: advice };
  for (const [role, outcome] of Object.entries(outcomes)) {
    await using engine = await Engine.open();
    await using server = await EngineServer.start({ engine, port: 0, password: "secret" });
    const urlOf = (user: string) => `postgres://${user}:secret@127.0.0.1:${server.port}/postgres`;
    await using admin = open(urlOf("postgres"));
    await admin.script("CREATE USER app PASSWORD 'secret'; GRANT ALL ON SCHEMA public TO app");

    const { stdout } = await deno("run", "-A", `${folder.path}/app.js`, urlOf(role));
    const [query, branches, states] = stdout.split("\n");
    assertStringIncludes(query!, advice);
    assertStringIncludes(branches!, outcome);
    assertEquals(states, "applied,pending,pending");
  }
});

ifAllowed.test("`deno check` of the ORM does not read the SQL engine", async () => {
  using folder = temporaryFolder();
  const illTyped = `${folder.path}/engine.ts`;
  Deno.writeTextFileSync(illTyped, "export const isChecked: false = true;");

  const map = JSON.parse(Deno.readTextFileSync(new URL("../../import_map.json", import.meta.url)));
  const std = Object.keys(map.imports).filter((name) => name.startsWith("@std/"));
  const imports = Object.fromEntries(std.map((name) => [name, import.meta.resolve(name)]));
  imports[import.meta.resolve("../../servers/postgres/mod.ts")] = toFileUrl(illTyped).href;
  Deno.writeTextFileSync(`${folder.path}/map.json`, JSON.stringify({ imports }));
  await deno("check", `--import-map=${folder.path}/map.json`, import.meta.resolve("../mod.ts"));
});

ifAllowed.test("models and validators run from a browser's bundle, without a runtime's globals", async () => {
  const [, , , ...source] = denoRun("../testdata/bundled_models.ts", import.meta);
  const entry = fromFileUrl(source.pop()!);
  const { stdout } = await deno("bundle", "--quiet", "--platform=browser", ...source, entry);

  const printed: string[] = [];
  const web = {
    console: { log: (line: string) => printed.push(line) },
    performance,
    TextDecoder,
    TextEncoder,
  };
  runInNewContext(stdout, web, { contextCodeGeneration: { strings: false } });
  assertEquals(printed, ['{"value":{"name":"Ada","wait":"PT1H","price":"1.50"}}', '[["name"]]']);
});
