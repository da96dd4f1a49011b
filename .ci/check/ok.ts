/**
 * The gate: formatting, lint, types, documentation, layering, use of the shared floor, and what would
 * be published.
 * Runs every step, also after a failure, and ends with one line a step.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { BROWSER_FOLDER, deno, DENO_APP_FOLDER, listFiles, readConfig, ROOT } from "../_project.ts";
import { hasSetup } from "../test/page_examples.ts";
import { pagesToWrite, writeExamples, writeProject } from "./_guide_examples.ts";

/** `deno lint` asks the registry and takes no import map; a closed port makes it give up at once. */
const NO_REGISTRY = { env: { JSR_URL: "http://127.0.0.1:9" } };

const TEST_FILE = /_test\.ts$|\/_test_[^/]*$|\/testdata\//;

const std = Deno.args;
const entries = Object.values(readConfig().exports);
/** The source and its examples. `soak` checks the types of the tests, as plain `deno test` does. */
const typed = listFiles().filter((path) =>
  /\.(?:ts|md)$/.test(path) && !TEST_FILE.test(path) && !path.startsWith(BROWSER_FOLDER) &&
  !path.startsWith(DENO_APP_FOLDER)
).filter((path) => !path.endsWith(".md") || !hasSetup(Deno.readTextFileSync(`${ROOT}/${path}`)));
/** Windows takes command lines of 32,767 characters. */
const FILES_PER_CHECK = Deno.build.os === "windows" ? 600 : Infinity;

/** The guides' examples import nearly all of the source, so a check of their own would repeat this one. */
async function checkTypes(): Promise<boolean> {
  using folder = temporaryFolder();
  const examples = writeExamples(folder.path, pagesToWrite());
  examples.push(
    ...writeProject(join(folder.path, "project")).filter((path) => path.endsWith(".ts")),
  );

  let success = true;
  for (const left = [...typed, ...examples]; left.length > 0;) {
    const some = left.splice(0, FILES_PER_CHECK);
    success = await deno(["check", "--doc", "--quiet", ...std, ...some]) && success;
  }
  return success;
}

/**
 * A project checks with Deno's default options, not with ours: the declarations if it links a clone,
 * and the source if it uses the clone's import map.
 */
async function checkAsUser(): Promise<boolean> {
  using folder = temporaryFolder();
  const { name, exports } = readConfig();
  const imports = Object.entries(exports).flatMap(([entry, path]) => [
    `import "${name}${entry.slice(1)}";\n`,
    `import "${toFileUrl(join(ROOT, path))}";\n`,
  ]);
  Deno.writeTextFileSync(join(folder.path, "main.ts"), imports.join(""));

  const links = std.length === 0 ? [ROOT] : [ROOT, join(ROOT, ".ci", "without_jsr")];
  Deno.writeTextFileSync(join(folder.path, "deno.json"), JSON.stringify({ links }));
  return await deno(["check", "--quiet", "main.ts"], { cwd: folder.path });
}

/** Together, an entry point may name a type that only another one exports. A `mod.ts` may not. */
async function checkDocs(): Promise<boolean> {
  const alone = entries.filter((path) => path.endsWith("/mod.ts")).map((path) => [path]);
  let success = true;
  for (const paths of [entries, ...alone]) {
    if (await deno(["doc", "--lint", "--quiet", ...std, ...paths], { stdout: "null" })) continue;
    if (paths !== entries) console.error(`${paths[0]} does not pass by itself`);
    success = false;
  }
  return success;
}

const steps: [name: string, run: () => Promise<boolean>][] = [
  ["fmt", () => deno(["fmt", "--check"])],
  ["lint", () => deno(["lint"], NO_REGISTRY)],
  ["check", checkTypes],
  ["types", () => deno(["run", "-A", ...std, ".ci/build/linked_types.ts", "--check"])],
  ["default options", checkAsUser],
  ["browser", () => deno(["check", "--quiet", "."], { cwd: `${ROOT}/${BROWSER_FOLDER}` })],
  ["doc", checkDocs],
  ["examples", () => deno(["run", "-A", ...std, ".ci/check/examples.ts", ...std])],
  ["reference", () => deno(["run", "-A", ...std, ".ci/reference/reference.ts", "--check", ...std])],
  ["guides", () => deno(["run", "-A", ...std, ".ci/check/guides.ts", "--no-types"])],
  ["exports", () => deno(["run", "-A", ...std, ".ci/build/pack.ts", "--check"])],
  ["shape", () => deno(["run", "-A", ...std, ".ci/check/shape.ts"])],
  ["durations", () => deno(["run", "-A", ...std, ".ci/test/check_durations.ts"])],
  ["pages", () => deno(["run", "-A", ...std, ".ci/check/pages.ts"])],
  ["publish", () => deno(["run", "-A", ...std, ".ci/check/publish.ts", ...std])],
];

const lines: string[] = [];
let failed = 0;
for (const [name, run] of steps) {
  const startMs = performance.now();
  const success = await run();
  if (!success) failed++;
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  lines.push(`${success ? "ok    " : "FAILED"} ${name} (${seconds} s)`);
}
console.log(lines.join("\n"));
Deno.exit(failed === 0 ? 0 : 1);
