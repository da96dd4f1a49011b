import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname } from "@std/path";
import { STD_FLAGS } from "../_internal/testing/deno.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { fixEnvironment } from "../_internal/testing/environment.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { Engine, EngineServer } from "../servers/postgres/mod.ts";

fixEnvironment();

async function groundwork(args: string[], cwd = ".", flags: string[] = []) {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--unstable-lazy-dynamic-imports",
      ...flags,
      ...STD_FLAGS,
      import.meta.resolve("./groundwork.ts"),
      ...args,
    ],
    env: { GROUNDWORK_COMMAND: "npx groundwork", NO_COLOR: "1" },
    cwd,
  }).output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

ifAllowed.test("`groundwork` lists each command once, and also takes Compose's `ps`", async () => {
  const { out } = await groundwork(["--help"]);
  const names = [...out.matchAll(/^ {2}(\w+) /gm)].map(([, name]) => name);
  assertEquals(names, [...new Set(names)]);
  assertStringIncludes((await groundwork(["help", "ps"])).out, "Usage: npx groundwork status");
});

ifAllowed.test("the command of `deno install` gives advice under its own name", async () => {
  using root = temporaryFolder();
  const entry = import.meta.resolve("./groundwork.ts");
  const flags = ["-gA", "--unstable-lazy-dynamic-imports", "--root", root.path, ...STD_FLAGS];
  const args = ["install", ...flags, "-n", "groundwork", entry];
  assert((await new Deno.Command(Deno.execPath(), { args }).output()).success);

  const PATH = `${root.path}/bin:${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`;
  for (const shell of ["sh", "bash"]) {
    const env = { PATH, npm_config_user_agent: "" };
    const { stderr } = await new Deno.Command(shell, { args: ["-c", "groundwork strat"], env })
      .output();
    assertMatch(new TextDecoder().decode(stderr), /(?<!task )\bgroundwork --help/);
  }
});

ifAllowed.test("`groundwork` has no command for the name of a module or a data folder", async () => {
  for (const word of ["cloud", "sql"]) {
    const { code, err } = await groundwork([word, "--help"]);
    assertEquals(code, 2, word);
    assertStringIncludes(err, `Unknown command "${word}"`);
  }
});

ifAllowed.test("`groundwork` passes on arguments, output and exit codes", async () => {
  using folder = temporaryFolder();
  assertEquals((await groundwork(["kv", "--data", "db", "set", "a", "1"], folder.path)).code, 0);
  assertEquals((await groundwork(["kv", "--data", "db", "get", "a"], folder.path)).out, "1\n");
  assertEquals((await groundwork(["git", "status"], folder.path)).code, 128);
  assertEquals(await groundwork(["redis", "--prot", "1"]), {
    code: 2,
    out: "",
    err: 'Unknown option "--prot". Did you mean "--port"? See npx groundwork redis serve --help\n',
  });
  assertEquals(await groundwork(["reddis"]), {
    code: 2,
    out: "",
    err: 'Unknown command "reddis". Did you mean "redis"? See npx groundwork --help\n',
  });
});

ifAllowed.test("`groundwork postgres pg_dump` reads a server of this machine", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine });
  await engine.query("CREATE TABLE people AS SELECT 'Ada' AS name");
  const { code, out, err } = await groundwork(["postgres", "pg_dump", "--data-only", server.url]);
  assertEquals([code, err], [0, ""]);
  assertStringIncludes(out, "COPY public.people (name) FROM stdin;\nAda\n");
});

ifAllowed.test("`groundwork` loads only the module that it runs (Deno)", async () => {
  const hook = `import { registerHooks } from "node:module";
    registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });`;
  const { err } = await groundwork(["kv", "--version"], ".", [
    `--preload=data:text/javascript,${encodeURIComponent(hook)}`,
  ]);
  assertStringIncludes(err, "/kv/database.ts");
  assertEquals(
    err.split("\n").filter((url) => /\/(?:web|orm|git|raft|cache|servers)\//.test(url)),
    [],
  );
});

ifAllowed.test("`groundwork start` stops when npm's command, its parent, is killed", async () => {
  using folder = temporaryFolder();
  const entry = import.meta.resolve("./groundwork.ts");
  const run = [
    Deno.execPath(),
    "run",
    "-A",
    "--unstable-lazy-dynamic-imports",
    ...STD_FLAGS,
    entry,
  ];
  await using parent = new Deno.Command("sh", {
    args: ["-c", '"$@" start redis --redis-port 0; true', "sh", ...run],
    env: { GROUNDWORK_COMMAND: "groundwork" },
    cwd: folder.path,
    stdout: "piped",
  }).spawn();
  let isKilled = false;
  // The output ends when the stack has exited.
  for await (const text of parent.stdout.pipeThrough(new TextDecoderStream())) {
    if (isKilled || !text.includes("Ctrl-C")) continue;
    parent.kill("SIGKILL");
    isKilled = true;
  }
  assert(isKilled);
  assertStringIncludes((await groundwork(["status"], folder.path)).err, "No stack runs");
});
