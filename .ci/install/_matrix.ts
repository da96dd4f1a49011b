/** Installs the tarball with each package manager, and uses it on each runtime. */
import { assertRejects } from "@std/assert";
import { dirname, join } from "@std/path";
import { delimiter } from "node:path";
import { writeFile } from "../build/compile.ts";
import { findNode, NPM, run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { findTool } from "../_tools.ts";

const RUNTIMES = ["Node.js 20", "Node.js 22", "Node.js 24", "Bun", "Deno"] as const;
const MANAGERS = ["npm", "pnpm", "Yarn 4, Plug'n'Play", "Yarn 4, node_modules", "Bun"] as const;

type Runtime = typeof RUNTIMES[number];
type Manager = typeof MANAGERS[number];
type Cell = readonly [Manager, Runtime];

/** Those that differ most from npm on Node.js, which the rest of the check covers. */
const BRIEF_CELLS: readonly Cell[] = [["Yarn 4, Plug'n'Play", "Node.js 20"], ["Bun", "Bun"]];
const ALL_CELLS = MANAGERS.flatMap((manager) =>
  RUNTIMES.map((runtime): Cell => [manager, runtime])
);

const PAGE = join(ROOT, "docs", "reference", "node.md");
/** An example of that page uses it. */
const DRIVER = { pg: "8.16.3" };
const EXAMPLE = /^```js\b.*\n(?<code>[^]*?)^```/gm;

/** Writes the programs that each cell runs, and returns their names. */
function writePrograms(folder: string): string[] {
  const page = Deno.readTextFileSync(PAGE);
  const examples = [...page.matchAll(EXAMPLE)].map(({ groups }, index) => {
    writeFile(join(folder, `example_${index}.mjs`), groups!["code"]!);
    return `example_${index}.mjs`;
  });
  if (examples.length === 0) throw new Error(`${PAGE} has no example`);
  for (const name of ["install_helpers.mjs", "install_commands.mjs"]) {
    Deno.copyFileSync(join(ROOT, ".ci", "install", name), join(folder, name));
  }
  return [...examples, "install_helpers.mjs"];
}

async function install(manager: Manager, folder: string, tarball: string): Promise<void> {
  const dependencies = { "@groundwork/std": `file:${tarball}`, ...DRIVER };
  writeFile(join(folder, "package.json"), JSON.stringify({ name: "project", dependencies }));
  if (manager === "npm") return void await run(folder, [NPM, "install", "--no-audit"]);
  if (manager === "pnpm" || manager === "Bun") {
    return void await run(folder, [await findTool(manager === "Bun" ? "bun" : "pnpm"), "install"]);
  }

  const settings = {
    nodeLinker: manager === "Yarn 4, node_modules" ? "node-modules" : "pnp",
    npmRegistryServer: (await run(folder, [NPM, "config", "get", "registry"])).trim(),
    enableImmutableInstalls: false,
    enableTelemetry: false,
    // Each tarball would stay in the cache of the user.
    globalFolder: join(folder, ".yarn", "global"),
  };
  writeFile(join(folder, ".yarnrc.yml"), JSON.stringify(settings));
  await run(folder, [await findTool("yarn"), "install"]);
}

/** Uses an installation on a runtime, and returns false for a pair that does not exist. */
async function use([manager, runtime]: Cell, folder: string): Promise<boolean> {
  const isNode = runtime.startsWith("Node.js");
  // Only Node.js has Plug'n'Play.
  if (manager === "Yarn 4, Plug'n'Play" && !isNode) return false;

  const bin = join(folder, "node_modules", "@groundwork", "std", "cloud", "_bin.cjs");
  const node = await findNode(isNode ? runtime.slice(-2) : "20");
  const env = { PATH: dirname(node) + delimiter + Deno.env.get("PATH") };
  let interpreter = [node];
  let command = [join(folder, "node_modules", ".bin", "groundwork")];
  if (manager === "Yarn 4, Plug'n'Play") {
    interpreter = [await findTool("yarn"), "node"];
    command = [await findTool("yarn"), "groundwork"];
  } else if (!isNode) {
    interpreter = runtime === "Bun" ? [await findTool("bun")] : [Deno.execPath(), "run", "-A"];
    command = [...interpreter, bin];
  }

  for (const file of writePrograms(folder)) await run(folder, [...interpreter, file], env);
  await run(folder, [node, "install_commands.mjs", ...command], env);
  return true;
}

/** A bundle cannot hold a helper's thread. It must say what to do, and that must work. */
async function checkBundles(folder: string): Promise<void> {
  const esbuild = [await findTool("esbuild"), "--bundle", "--platform=node"];
  const bun = [await findTool("bun"), "build", "--target=node"];
  const bundlers = [
    [[...esbuild, "--format=esm"], "bundle.mjs", "--external:@groundwork/std"],
    [[...esbuild, "--format=cjs"], "bundle.cjs", "--external:@groundwork/std"],
    [bun, "bundle.mjs", "--external=@groundwork/std"],
  ] as const;
  for (const [bundler, file, external] of bundlers) {
    const build = [...bundler, "install_helpers.mjs", `--outfile=${file}`];
    await run(folder, build);
    await assertRejects(() => run(folder, ["node", file]), Error, "as external");
    await run(folder, [...build, external]);
    await run(folder, ["node", file]);
  }
  console.log("ok     bundles of esbuild and Bun");
}

function formatTable(outcomes: ReadonlyMap<string, string>): string {
  const rows = MANAGERS.map((manager) => [
    manager,
    ...RUNTIMES.map((runtime) => outcomes.get([manager, runtime].join())!),
  ]);
  const head = ["installed by", ...RUNTIMES];
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

/**
 * Runs the page's examples, all test helpers and the commands, for two pairs of a package manager and a
 * runtime. With `isWhole` it tries every pair, and prints their table.
 */
export async function checkMatrix(root: string, tarball: string, isWhole: boolean): Promise<void> {
  const outcomes = new Map<string, string>();
  for (const [manager, cells] of Map.groupBy(isWhole ? ALL_CELLS : BRIEF_CELLS, ([one]) => one)) {
    const folder = join(root, String(MANAGERS.indexOf(manager)));
    await install(manager, folder, tarball);
    for (const cell of cells) {
      const outcome = await use(cell, folder).then((exists) => exists ? "ok" : "–", (error) => {
        console.error(error.message);
        return "FAILED";
      });
      outcomes.set(cell.join(), outcome);
      console.log(`${outcome.padEnd(6)} ${cell[1]}, installed by ${manager}`);
    }
    if (manager === "Bun") await checkBundles(folder);
  }

  if (isWhole) console.log(formatTable(outcomes));
  if ([...outcomes.values()].includes("FAILED")) throw new Error("It fails on some runtimes");
}
