/**
 * Installs the package as others do, in empty folders: from the tarball of `deno task pack`, from a
 * git URL, as a clone that Deno imports, and from a stand-in for JSR. Runs an example a module on Deno and
 * on Node.js, and the stack with all its pages. With `--jsr` it installs only from that stand-in.
 * `--tarball=FILE` names a tarball that has been packed already.
 */
import { assertStringIncludes } from "@std/assert";
import { join, resolve, toFileUrl } from "@std/path";
import { CACHE } from "./_compile.ts";
import {
  checkPages,
  checkWorkers,
  EXAMPLES,
  findNode,
  NODE_VERSIONS,
  NPM,
  NPX,
  run,
  withStack,
} from "./_installed.ts";
import { checkOnNode } from "./_installed_on_node.ts";
import { fromJsr } from "./_installed_from_jsr.ts";
import { readConfig, ROOT } from "./_project.ts";

const DENO_RUN = [Deno.execPath(), "run", "-A"];
const config = readConfig();
const specifiers = Object.keys(config.exports).map((name) => config.name + name.slice(1));

async function installAndUse(folder: string, source: string): Promise<void> {
  await run(folder, [NPM, "install", source], { GROUNDWORK_BUILD_CACHE: CACHE });
  await Deno.copyFile(EXAMPLES, join(folder, "examples.mjs"));
  const examples = ["examples.mjs", ...specifiers];
  await run(folder, [...DENO_RUN, ...examples]);
  for (const version of NODE_VERSIONS) {
    await run(folder, [await findNode(version), ...examples]);
  }
  console.log(`ok     the examples on Deno and Node.js ${NODE_VERSIONS.join(" and ")}`);
  for (const cli of specifiers.filter((name) => name.endsWith("/cli"))) {
    const expected = cli.includes("/git/") ? "git version" : config.version;
    assertStringIncludes(await run(folder, [...DENO_RUN, `npm:${cli}`, "--version"]), expected);
  }
  const help = await run(folder, [NPX, "groundwork", "redis", "--help"]);
  assertStringIncludes(help, "npx groundwork redis <command>");
  // It imports its code late, as several commands do.
  await run(folder, [NPX, "groundwork", "postgres", "shell"]);
  await withStack(folder, [NPX, "groundwork"], async (url) => {
    await checkPages(url);
    await checkWorkers(url);
  });
  console.log("ok     the command lines, and the stack with its pages and workers");
}

async function fromTarball(folder: string): Promise<void> {
  const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
  const tarball = Deno.args.find((argument) => argument.startsWith("--tarball="))?.slice(10) ??
    (await run(ROOT, [...DENO_RUN, ...std, ".ci/pack.ts", ...std])).trim();
  await installAndUse(folder, resolve(tarball));
  await checkOnNode(folder);
}

function fromGit(folder: string): Promise<void> {
  return installAndUse(folder, `git+${toFileUrl(ROOT).href.replace(/\/$/, "")}`);
}

async function fromClone(folder: string): Promise<void> {
  await Deno.writeTextFile(
    join(folder, "main.ts"),
    'import { parse } from "@groundwork/std/parser/json";\nconsole.log(parse("[1, 2]"));\n',
  );
  const map = join(ROOT, ".ci", "std_npm.json");
  const printed = await run(folder, [...DENO_RUN, `--import-map=${map}`, "main.ts"]);
  if (printed.trim() !== "[ 1, 2 ]") throw new Error(`The clone's parser printed ${printed}`);
}

type Step = [name: string, run: (folder: string) => Promise<void>];

const FROM_JSR: Step = ["from JSR's stand-in", fromJsr];
const steps: Step[] = Deno.args.includes("--jsr") ? [FROM_JSR] : [
  ["from the tarball", fromTarball],
  ["from a git URL", fromGit],
  ["as a clone", fromClone],
  FROM_JSR,
];
let failed = 0;
for (const [name, step] of steps) {
  const folder = await Deno.makeTempDir({ prefix: "groundwork-install-" });
  try {
    await step(folder);
    console.log(`ok     installed ${name}`);
  } catch (error) {
    failed++;
    console.error(`FAILED installed ${name}: ${(error as Error).message}`);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
Deno.exit(failed === 0 ? 0 : 1);
