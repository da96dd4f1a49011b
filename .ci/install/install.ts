/**
 * Installs the package as others do, in empty folders: from the tarball of `deno task pack`, from a
 * git URL, as a clone that Deno imports, and from a stand-in for JSR. Runs an example a module on Deno and
 * on Node.js, and the stack with all its pages. With `--jsr` it installs only from that stand-in.
 * With `--clone` it only follows the README beside the clone, on this Deno and on the lowest version.
 * With `--board` it only follows the board's guide beside the clone, and uses the board in Chromium.
 * With `--cores` it only weighs small programs, and runs the cores' cases on each runtime.
 * With `--all` it only tries the tarball with every package manager on every runtime, and prints a table.
 * With `--first-use` it only takes a new user's first steps, which work on every system.
 * With `--brief` it leaves out the git URL, which builds the package again, the other package managers, the clone on this Deno,
 * half of the settings of `tsc`, the cores on Node.js 22 and Bun, and all of JSR but the libraries, the test helpers and JSX.
 * `--tarball=FILE` names a tarball that has been packed already.
 */
import { assertRejects, assertStringIncludes } from "@std/assert";
import { join, resolve, toFileUrl } from "@std/path";
import { LOWEST_DENO_VERSION } from "../../_internal/runtime.ts";
import { CACHE } from "../build/compile.ts";
import { checkCores } from "../cores/runtimes.ts";
import { checkImportWork, checkWeights } from "../cores/weights.ts";
import { checkPages, checkWorkers, EXAMPLES, withStack } from "./_installed.ts";
import { findDeno, findNode, NODE_VERSIONS, NPM, NPX, run } from "../_programs.ts";
import { checkDenoApp } from "./_deno_app.ts";
import { checkWithoutDocker } from "./_without_docker.ts";
import { checkJsxFromNpm } from "./_jsx_examples.ts";
import { checkMatrix } from "./_matrix.ts";
import { checkOnNode, checkWithNodeAlone } from "./_on_node.ts";
import { followBesideClone, followOnNode } from "./_readme_app.ts";
import { fromJsr } from "./_from_jsr.ts";
import { readConfig, ROOT } from "../_project.ts";

const DENO_RUN = [Deno.execPath(), "run", "-A"];
/** A release below the lowest version. */
const TOO_OLD_DENO = "2.8.2";
const GIT_URL = `git+${toFileUrl(ROOT).href.replace(/\/$/, "")}`;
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
  // One of the few that turn to Deno.
  assertStringIncludes(await run(folder, [NPX, "groundwork", "platform", "help", "init"]), "Usage");
  // It imports its code late, as several commands do.
  await run(folder, [NPX, "groundwork", "postgres", "shell"]);
  await withStack(folder, [NPX, "groundwork"], async (url) => {
    await checkPages(url);
    await checkWorkers(url);
  });
  console.log("ok     the command lines, and the stack with its pages and workers");
  await followOnNode(folder);
  console.log("ok     the README's application on Node.js");
}

let packed: Promise<string> | undefined;

/** Returns the path of the tarball, which is packed once. */
function findTarball(): Promise<string> {
  const given = Deno.args.find((argument) => argument.startsWith("--tarball="))?.slice(10);
  if (given !== undefined) return Promise.resolve(resolve(given));
  const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
  return packed ??= run(ROOT, [...DENO_RUN, ...std, ".ci/build/pack.ts", ...std]).then((path) =>
    path.trim()
  );
}

async function fromTarball(folder: string): Promise<void> {
  await installAndUse(folder, await findTarball());
  await checkWithNodeAlone(folder);
  await checkOnNode(folder);
  await checkJsxFromNpm(folder);
}

async function byOtherManagers(folder: string): Promise<void> {
  await checkMatrix(folder, await findTarball(), Deno.args.includes("--all"));
}

async function forOtherHosts(folder: string): Promise<void> {
  await run(folder, [NPM, "install", await findTarball()]);
  await checkCores(folder, Deno.args.includes("--brief"));
  await checkWeights(folder);
  await checkImportWork(folder);
}

function fromGit(folder: string): Promise<void> {
  return installAndUse(folder, GIT_URL);
}

async function fromGitWithoutScripts(folder: string): Promise<void> {
  await run(folder, [NPM, "install", "--ignore-scripts", GIT_URL]);
  const uses = [
    [NPX, "groundwork", "--version"],
    ["node", "--input-type=module", "-e", `import { App } from "${config.name}/web"`],
    ["node", "-e", `require("${config.name}")`],
  ];
  for (const use of uses) {
    await assertRejects(() => run(folder, use), Error, "its build script has not run");
  }
}

function fromClone(folder: string): Promise<void> {
  return followBesideClone(folder, Deno.execPath());
}

async function onLowestDeno(folder: string): Promise<void> {
  await followBesideClone(folder, await findDeno(LOWEST_DENO_VERSION));

  const map = `--import-map=${join(ROOT, "import_map.json")}`;
  const command = [await findDeno(TOO_OLD_DENO), "run", "-A", map, "@groundwork/std/cli", "status"];
  await assertRejects(() => run(folder, command), Error, `needs ${LOWEST_DENO_VERSION} or newer`);
}

type Step = [name: string, run: (folder: string) => Promise<void>];

const FIRST_USE: Step = [
  "first use, also where Docker cannot run",
  async (folder) => await checkWithoutDocker(folder, await findTarball()),
];
const FROM_JSR: Step = ["from JSR's stand-in", fromJsr];
const AS_CLONE: Step = ["as a clone", fromClone];
const ON_LOWEST_DENO: Step = [`as a clone on Deno ${LOWEST_DENO_VERSION}`, onLowestDeno];
const BOARD: Step = ["as a clone, for the board", checkDenoApp];
const CORES: Step = ["for bundlers and other hosts", forOtherHosts];
const BY_OTHERS: Step = ["by other package managers", byOtherManagers];

function chooseSteps(): Step[] {
  if (Deno.args.includes("--jsr")) return [FROM_JSR];
  if (Deno.args.includes("--clone")) return [AS_CLONE, ON_LOWEST_DENO];
  if (Deno.args.includes("--board")) return [BOARD];
  if (Deno.args.includes("--first-use")) return [FIRST_USE];
  if (Deno.args.includes("--cores")) return [CORES];
  if (Deno.args.includes("--all")) return [BY_OTHERS];

  const longSteps: Step[] = [
    BY_OTHERS,
    ["from a git URL", fromGit],
    ["from a git URL without scripts", fromGitWithoutScripts],
    AS_CLONE,
  ];
  const isBrief = Deno.args.includes("--brief");
  for (const [name] of isBrief ? longSteps : []) console.log(`skipped installing ${name}: --brief`);
  return [
    ["from the tarball", fromTarball],
    FIRST_USE,
    CORES,
    ...isBrief ? [] : longSteps,
    ON_LOWEST_DENO,
    BOARD,
    FROM_JSR,
  ];
}

let failed = 0;
for (const [name, step] of chooseSteps()) {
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
