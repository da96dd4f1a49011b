/** Runs the commands that `groundwork` advises, in a Deno project that has its own `imports`. */
// Needs Deno: it runs `deno install` and `deno task`.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname, fromFileUrl, join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { shellWord } from "../stack/shell_word.ts";

const CLONE = fromFileUrl(new URL("../..", import.meta.url));
const MAP = `--import-map=${join(CLONE, "import_map.json")}`;
const ENTRY = join(CLONE, "cloud", "groundwork.ts");
const HAS_JSR = !STD_FLAGS[0]!.startsWith("--import-map");
const RUN = "deno run -A --unstable-lazy-dynamic-imports";

const CONFIG = {
  imports: { "@/": "./src/" },
  links: HAS_JSR ? [CLONE] : [CLONE, join(CLONE, ".ci", "without_jsr")],
  tasks: { gw: `${RUN} @groundwork/std/cli` },
};
const MODELS = `import { table, text } from "@groundwork/std/orm";
import { NAME } from "@/name.ts";
export const notes = table(NAME, { text: text() });`;

/** Makes a project, and installs the command as the manual does. */
async function openProject(config: object = CONFIG) {
  using resources = new DisposableStack();
  const root = resources.use(temporaryFolder()).path;
  const path = join(root, "app");
  const write = (name: string, text: string) => {
    Deno.mkdirSync(dirname(join(path, name)), { recursive: true });
    Deno.writeTextFileSync(join(path, name), text);
  };
  write("deno.json", JSON.stringify(config));
  write("src/name.ts", 'export const NAME = "notes";');
  write("models.ts", MODELS);

  const env = {
    PATH: [join(root, "bin"), dirname(Deno.execPath()), Deno.env.get("PATH")].join(":"),
    GROUNDWORK_HOME: join(root, "home"),
    NO_COLOR: "1",
  };
  const shell = async (line: string) => {
    const args = ["-c", `exec 2>&1; unset INIT_CWD npm_config_user_agent; ${line}`];
    const { code, stdout } = await new Deno.Command("sh", { args, cwd: path, env, stdin: "null" })
      .output();
    return { code, text: new TextDecoder().decode(stdout) };
  };
  const ok = async (line: string) => {
    const { code, text } = await shell(line);
    assertEquals(code, 0, `${line}\n${text}`);
    return text;
  };

  const flags = ["-gA", "--unstable-lazy-dynamic-imports", "--root", root, "-n", "groundwork", MAP];
  await ok(`deno install ${[...flags, ENTRY].map(shellWord).join(" ")}`);
  const uninstall = () => Deno.removeSync(join(root, "bin"), { recursive: true });
  return Object.assign(resources.move(), { write, shell, ok, uninstall });
}

/** Lists the commands in an output that begin with these words. */
function listAdvised(program: string, output: string): string[] {
  const start = new RegExp(`(?<="|See |: |^ {2})${RegExp.escape(program)} [^"\\n]+`, "gm");
  const lines = output.match(start) ?? [];
  assert(lines.length > 0, `Nothing advises ${program}:\n${output}`);
  return lines;
}

ifAllowed.test("advice begins with the words that were typed, and runs", async () => {
  using project = await openProject();
  const check = async (program: string) => {
    const { text } = await project.shell(`${program} kv gte`);
    assertEquals(listAdvised(program, text), [`${program} kv --help`]);
    assertStringIncludes(await project.ok(`${program} kv --help`), `Usage: ${program} kv`);
  };
  await check("groundwork");
  await check("deno task gw");
  if (Deno.build.os !== "linux") return;

  project.uninstall();
  await check(`${RUN} @groundwork/std/cli`);
  await check(`${RUN} ${shellWord(MAP)} ${shellWord(ENTRY)}`);
});

ifAllowed.test("the installed command's advice for `run` and `start` runs", async () => {
  using project = await openProject();
  // The project's own copy also has to start its background process.
  await project.ok("deno task gw start --detach redis --redis-port 0 && deno task gw stop");
  const situations = [
    "groundwork strat",
    "groundwork run redsi -- true",
    "groundwork start --detach redis --redis-port 0",
  ];

  try {
    for (const line of situations) {
      const { text } = await project.shell(line);
      for (const advised of listAdvised("groundwork", text)) await project.ok(advised);
    }
  } finally {
    await project.shell("groundwork stop");
  }
});

ifAllowed.test("the installed command loads models with the project's imports", async () => {
  using project = await openProject();
  await project.ok("groundwork orm migrate generate notes --models models.ts");
  await project.ok("groundwork orm migrate up --database sqlite:app.db");
  assertStringIncludes(await project.ok("groundwork orm introspect sqlite:app.db"), '"notes"');

  const { code, text } = await project.shell("groundwork orm migrate generate --models=models.ts");
  assertEquals(code, 2);
  assertEquals(listAdvised("groundwork", text), ["groundwork orm migrate generate --help"]);

  project.write("models.ts", `import "@/missing.ts";\n${MODELS}`);
  const broken = await project.shell("groundwork orm migrate generate more --models models.ts");
  assertEquals(broken.code, 1);
  assertMatch(broken.text, /^Module not found .*src\/missing\.ts/);
});

ifAllowed.test("a project that lacks the package is told to add it", async () => {
  using project = await openProject({ imports: CONFIG.imports });
  const { code, text } = await project.shell(
    "groundwork orm migrate generate a --models models.ts",
  );
  assertEquals(code, 1);
  assertStringIncludes(text, 'name its clone in "links"');
});

ifAllowed.test("introspected models import the package that the project has added", async () => {
  using project = await openProject({ imports: { "@groundwork/orm": "jsr:@groundwork/orm" } });
  await project.ok("echo 'CREATE TABLE t (n INTEGER);' | groundwork orm shell sqlite:app.db");
  const models = await project.ok("groundwork orm introspect sqlite:app.db");
  assertStringIncludes(models, 'from "@groundwork/orm";');
});
