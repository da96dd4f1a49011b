/** Follows the README's application to a passing test, a migration and a job that has run. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { dirname, join } from "@std/path";
import { delimiter } from "node:path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { until } from "../../_internal/testing/until.ts";
import { startPostgres } from "../../cloud/testing/postgres.ts";
import { parse } from "../../parser/json/mod.ts";
import { type Environment, findNode, NODE_VERSIONS, run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { writeFile } from "../build/compile.ts";

const README = Deno.readTextFileSync(join(ROOT, "README.md"));
const GETTING_STARTED = Deno.readTextFileSync(join(ROOT, "docs", "getting_started.md"));

const BLOCK = /^```\w+.*\n(?<code>[^]*?)^```$/gm;
const FILE_NAME = /^\/\/ (?<name>\w+\.ts)\n/;
const SECOND_LINK = /(?<=cannot be reached, add ")[^"]+/;
const PORT = /(?<=port: )\d+/;

function blocksOf(page: string): string[] {
  return Array.from(page.matchAll(BLOCK), ({ groups }) => groups!["code"]!);
}

function findBlock(page: string, text: string): string {
  const block = blocksOf(page).find((code) => code.includes(text));
  assert(block !== undefined, `No example has ${text}`);
  return block;
}

/** Writes the README's files. Each also imports a file of the project by `alias`. */
function writeFiles(folder: string, alias: string, port: number): void {
  writeFile(join(folder, "src", "own.ts"), "export {};\n");
  for (const code of blocksOf(README)) {
    const name = FILE_NAME.exec(code)?.groups?.["name"];
    if (name === undefined) continue;
    writeFile(join(folder, name), `import "${alias}";\n${code.replace(PORT, String(port))}`);
  }
}

/** Starts the application, sends its form, and waits for the line that its job prints. */
async function useApplication(cwd: string, line: string, env: Environment, port: number) {
  const [program, ...args] = line.split(" ");
  await using child = new Deno.Command(program!, { args, cwd, env, stdin: "null", stdout: "piped" })
    .spawn();

  const url = `http://127.0.0.1:${port}`;
  const page = await until(() => fetch(url).catch(() => undefined));
  assertStringIncludes(await page.text(), "<form");

  const body = new URLSearchParams({ name: "Ada" });
  const response = await fetch(url, { method: "POST", body, redirect: "manual" });
  await response.body?.cancel();
  assertEquals(response.status, 303);

  let printed = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    printed += text;
    if (printed.includes("Hi, Ada")) return;
  }
  throw new Error(`${line} has ended before its job ran:\n${printed}`);
}

/** Returns the first block of a page that makes the migration. Its last line starts the application. */
function readCommands(page: string): string[] {
  return findBlock(page, "migrate generate").replaceAll(/ +# .*/g, "").trim().split("\n");
}

async function follow(folder: string, page: string, alias: string, env: Environment) {
  const port = freePort();
  writeFiles(folder, alias, port);

  const lines = readCommands(page);
  let printed = "";
  for (const line of lines.slice(0, -1)) printed += await run(folder, line.split(" "), env);
  assertMatch(printed, /\b1 passed\b|\bpass 1\b/);
  assertStringIncludes(printed, "applied 0001_guests");

  await useApplication(folder, lines.at(-1)!, env, port);
}

/** Moves the application that `follow()` has made to PostgreSQL, as Getting started says. */
async function moveToPostgres(folder: string, env: Environment): Promise<void> {
  await using server = await startPostgres();
  const withUrl = (line: string) => line.replace('"$DATABASE_URL"', server.url).split(" ");
  const lines = findBlock(GETTING_STARTED, "$DATABASE_URL").trim().split("\n");
  await assertRejects(() => run(folder, withUrl(lines.at(-1)!), env), Error, "SQLite");

  let printed = "";
  for (const line of lines) printed += await run(folder, withUrl(line), env);
  assertStringIncludes(printed, "applied 0001_guests");

  const path = join(folder, "app.ts");
  const port = freePort();
  const code = Deno.readTextFileSync(path).replace(PORT, String(port));
  writeFile(path, code.replace("sqlite:app.db", server.url));
  await useApplication(folder, readCommands(README).at(-1)!, env, port);
}

function withProgram(path: string, env: Environment = {}): Environment {
  return { ...env, PATH: dirname(path) + delimiter + Deno.env.get("PATH") };
}

/** Returns the README's `deno.json`, for a project that has `imports` of its own. */
function readDenoConfig(): { links: string[]; imports: Record<string, string> } {
  const config = parse(findBlock(README, '"links"'), { dialect: "jsonc" }) as { links: string[] };
  return { ...config, imports: { "@/": "./src/" } };
}

/** Follows the README with the executable `deno`, in a folder beside a link to this clone. */
export async function followBesideClone(parent: string, deno: string): Promise<void> {
  Deno.symlinkSync(ROOT, join(parent, "groundwork"), { type: "junction" });
  const config = readDenoConfig();
  const hasJsr = !Deno.args.some((argument) => argument.startsWith("--import-map="));
  if (!hasJsr) config.links.push(SECOND_LINK.exec(README)![0]);

  const folder = join(parent, "app");
  writeFile(join(folder, "deno.json"), JSON.stringify(config));
  await follow(folder, README, "@/own.ts", withProgram(deno));

  const withRedis = "deno task groundwork run redis --parallel -- deno test -A";
  assertMatch(await run(folder, withRedis.split(" "), withProgram(deno)), /\b1 passed\b/);

  await moveToPostgres(folder, withProgram(deno));
}

/** Follows the README with `deno add` in place of the link. `env` leads Deno to the registry. */
export async function followFromJsr(parent: string, env: Environment): Promise<void> {
  const folder = join(parent, "app");
  writeFile(join(folder, "deno.json"), JSON.stringify({ ...readDenoConfig(), links: undefined }));
  await run(folder, [Deno.execPath(), "add", "jsr:@groundwork/std"], env);
  await follow(folder, README, "@/own.ts", withProgram(Deno.execPath(), env));
}

/** Follows the README on Node.js, below a folder in which the package is installed. */
export async function followOnNode(parent: string): Promise<void> {
  const folder = join(parent, "app");
  writeFile(join(folder, "package.json"), JSON.stringify({ imports: { "#src/*": "./src/*" } }));
  const node = await findNode(NODE_VERSIONS.at(-1)!);
  await follow(folder, GETTING_STARTED, "#src/own.ts", withProgram(node));
}
