/** What a user of Node.js relies on in an installed copy of the package, beside its behaviour. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { dirname, join } from "@std/path";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { pinned } from "../../_internal/testing/pinned.ts";
import { findNode, NODE_VERSIONS, NPM, run } from "../_programs.ts";
import { findUncovered } from "../build/node_gaps.ts";
import { checkSize, describeSize, measure } from "../build/package_size.ts";
import { readConfig, ROOT } from "../_project.ts";
import { hasCommonJs } from "../build/pack.ts";

const { name: PACKAGE, exports } = readConfig();
const specifierOf = (name: string) => PACKAGE + name.slice(1);
const ALL = Object.keys(exports).map(specifierOf);
const COMMON_JS = Object.keys(exports).filter(hasCommonJs).map(specifierOf);

/** Each marked line must be refused, which shows that the types are not `any`. */
const USES = `
import { App, serve } from "${PACKAGE}/web";
import { RedisServer } from "${PACKAGE}/servers/redis";
import { startPostgres } from "${PACKAGE}/testing";

export async function use(): Promise<void> {
  const app = new App();
  app.get("/", (c) => c.text("hello"));
  const server = serve({ port: 0 }, app);
  const port: number = server.addr.port;
  // @ts-expect-error
  const text: string = server.addr.port;
  // @ts-expect-error
  await RedisServer.start({ prot: port, text });
  await using db = await startPostgres();
  // @ts-expect-error
  const url: number = db.url;
}
`;

/** The settings of users' projects: the version of `@types/node`, the file, and options of `tsc`. */
const PROJECTS = [
  ["20", "main.mts", "--module nodenext --lib es2022"],
  ["20", "main.ts", "--module commonjs --moduleResolution node10 --lib es2022,dom"],
  ["22", "main.mts", "--module preserve --lib esnext,dom,dom.iterable,dom.asynciterable"],
  ["22", "main.cts", "--module node16 --lib es2022"],
] as const;

async function checkDeclarations(folder: string): Promise<void> {
  const isBrief = Deno.args.includes("--brief");
  if (isBrief) console.log("skipped the declarations with the types of Node.js 22: --brief");
  const projects = PROJECTS.filter(([version]) => !isBrief || version === "20");

  for (const [index, [version, file, options]] of projects.entries()) {
    if (version !== projects[index - 1]?.[0]) {
      const types = [pinned("@types/node", version), "typescript@5.9.3"];
      await run(folder, [NPM, "install", "--prefer-offline", "--no-audit", ...types]);
    }
    const imports = (file === "main.mts" ? ALL : COMMON_JS)
      .map((specifier, index) => `export * as m${index} from "${specifier}";\n`);
    await Deno.writeTextFile(join(folder, file), imports.join("") + USES);
    const tsc = ["node", join("node_modules", "typescript", "bin", "tsc")];
    const strict = ["--noEmit", "--strict", "--target", "es2022", "--types", "node"];
    await run(folder, [...tsc, ...strict, ...options.split(" "), file]);
  }
}

/** Loads the CommonJS build, as Jest does, and uses some of it. */
async function checkCommonJs(folder: string, node: string): Promise<void> {
  const names = COMMON_JS.filter((specifier) => !specifier.endsWith("/jest"));
  const program = `
    for (const name of ${JSON.stringify(names)}) require(name);
    const { RedisServer } = require("${PACKAGE}/servers/redis");
    const { RedisClient } = require("${PACKAGE}/cache/redis_client");
    if (require("${PACKAGE}/web").App !== require("${PACKAGE}/web/app").App) throw "Two classes";
    RedisServer.start({ port: 0 }).then(async (server) => {
      const redis = await RedisClient.connect(server.url);
      console.log(await redis.incr("n"), require.resolve("${PACKAGE}/web").slice(-4));
      await redis.close();
      await server.close();
    });`;
  const printed = await run(folder, [node, "--no-experimental-require-module", "-e", program]);
  assertEquals(printed.trim(), "1 .cjs");
}

/** Generates a migration from models in TypeScript, which Deno loads with the project's packages. */
async function checkModels(folder: string, node: string): Promise<void> {
  const table =
    `import { table, text } from "${PACKAGE}/orm"; export const t = table("t", { a: text() });`;
  await Deno.writeTextFile(join(folder, "table.ts"), table);
  await Deno.writeTextFile(join(folder, "models.ts"), 'export * from "./table.js";');

  const command = [node, join(folder, "node_modules", PACKAGE, "cloud", "_bin.cjs")];
  await run(folder, [...command, "orm", "migrate", "generate", "start", "--models", "models.ts"]);
  const written = await Deno.readTextFile(join(folder, "migrations", "0001_start.up.sql"));
  assertStringIncludes(written, 'CREATE TABLE "t"');
}

/** Checks the notices, the manual's links, and that no file names a folder of this machine. */
function checkContents(root: string): void {
  const notices = Deno.readTextFileSync(join(root, "_std", "LICENSE"));
  for (const text of ["the Deno authors", "js-yaml", "get-east-asian-width", "Permission is"]) {
    assertStringIncludes(notices, text);
  }
  const [shipped, own] = [root, ROOT].map((folder) =>
    Deno.readTextFileSync(join(folder, "NOTICE"))
  );
  assertEquals(shipped, own);

  const paths = readdirSync(root, { recursive: true, encoding: "utf8" });
  assert(paths.includes(join("docs", "reference", "node.md")));
  for (const path of paths.filter((path) => /\.(?:md|c?js)$/.test(path))) {
    const text = Deno.readTextFileSync(join(root, path));
    for (const local of [ROOT, join(homedir(), ".cache"), join(tmpdir(), "groundwork-")]) {
      assert(!text.includes(local), `${path} names ${local}`);
    }
    for (const [, page] of path.endsWith(".md") ? text.matchAll(/\]\(([\w./]+\.md)/g) : []) {
      assert(existsSync(join(root, dirname(path), page!)), `${path} links to a missing ${page}`);
    }
  }
}

/** Runs the commands with only Node.js in `PATH`, and on Linux in a network of its own with only loopback. */
export async function checkWithNodeAlone(folder: string): Promise<void> {
  const programs = join(folder, "only_node");
  const node = join(programs, "node");
  Deno.mkdirSync(programs);
  Deno.symlinkSync(await findNode(NODE_VERSIONS[0]!), node);
  // It names the Deno that an earlier command has found.
  rmSync(join(folder, "node_modules", PACKAGE, "node_modules"), { recursive: true, force: true });

  const script = 'ip link set lo up && PATH="$0" exec "$@"';
  const offline = ["unshare", "--map-root-user", "--net", "sh", "-c", script, programs];
  const isOffline = await run(folder, [...offline, node, "--version"]).then(
    () => true,
    () => false,
  );
  const command = [
    node,
    join(ROOT, ".ci", "install", "install_commands.mjs"),
    join(folder, "node_modules", ".bin", "groundwork"),
  ];
  if (isOffline) await run(folder, [...offline, ...command]);
  else await run(folder, command, { PATH: programs });
  const network = isOffline
    ? "and no network"
    : "but a network, since this machine allows no namespace";
  console.log(`ok     the commands with only Node.js in PATH, ${network}`);
}

/** Checks the tarball that is installed in a folder. */
export async function checkOnNode(folder: string): Promise<void> {
  const root = join(folder, "node_modules", PACKAGE);
  const size = measure(root);
  // In a release, `.ci/release` checks the size, so that it holds back only npm.
  if (Deno.args.includes("--brief")) checkSize(size);
  console.log(`ok     ${describeSize(size)}`);
  checkContents(root);
  console.log("ok     the notices and the manual");
  for (const name of ["built_ins.mjs", "install_built_ins.mjs"]) {
    await Deno.copyFile(join(ROOT, ".ci", "install", name), join(folder, name));
  }
  const oldest = await findNode(NODE_VERSIONS[0]!);
  await run(folder, [oldest, "install_built_ins.mjs", ...ALL]);
  assertEquals(
    await findUncovered(oldest, root),
    [],
    "Node.js lacks these. Cover each in .ci/build/rewrite.ts, or guard it and list it in .ci/build/node_gaps.ts",
  );
  console.log("ok     no built-in is changed, and none is used that Node.js lacks");
  await checkModels(folder, oldest);
  console.log("ok     a migration from models in TypeScript");
  await checkCommonJs(folder, oldest);
  await checkDeclarations(folder);
  console.log("ok     CommonJS, and the declarations under tsc");
}
