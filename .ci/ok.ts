/**
 * The gate: formatting, lint, types, documentation, layering, use of the shared floor, and what would
 * be published.
 * Runs every step, also after a failure, and ends with one line a step.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { BROWSER_FOLDER, deno, listFiles, readConfig, ROOT } from "./_project.ts";

/** `deno lint` asks the registry and takes no import map; a closed port makes it give up at once. */
const NO_REGISTRY = { env: { JSR_URL: "http://127.0.0.1:9" } };

const TEST_CODE = /_test\.ts$|\/_test_[^/]*$|\/testdata\//;
/** The marks of a test that is about types. */
const TESTS_TYPES =
  /@ts-expect-error|\bassertType\b|\bsatisfies\b|\b(?:Equals?|Expect|Same|Exact|IsExact)</;

const std = Deno.args;
const entries = Object.values(readConfig().exports);
const files = listFiles();
const typeTests = files.filter((path) =>
  path.endsWith("_test.ts") && TESTS_TYPES.test(Deno.readTextFileSync(`${ROOT}/${path}`))
);
if (typeTests.length <= 5) throw new Error("The tests of types were not found");
/** The source and the pages, with their examples, and the tests of types. Other tests are only linted. */
const typed = files.filter((path) => /\.(?:ts|md)$/.test(path) && !TEST_CODE.test(path))
  .filter((path) => !path.startsWith(BROWSER_FOLDER)).concat(typeTests);
/** Windows takes command lines of 32,767 characters. */
const FILES_PER_CHECK = Deno.build.os === "windows" ? 600 : Infinity;

async function checkTypes(): Promise<boolean> {
  let success = true;
  for (const left = [...typed]; left.length > 0;) {
    const some = left.splice(0, FILES_PER_CHECK);
    success = await deno(["check", "--doc", "--quiet", ...std, ...some]) && success;
  }
  return success;
}

const steps: [name: string, run: () => Promise<boolean>][] = [
  ["fmt", () => deno(["fmt", "--check"])],
  ["lint", () => deno(["lint"], NO_REGISTRY)],
  ["check", checkTypes],
  ["browser", () => deno(["check", "--quiet", "."], { cwd: `${ROOT}/${BROWSER_FOLDER}` })],
  ["doc", () => deno(["doc", "--lint", "--quiet", ...std, ...entries], { stdout: "null" })],
  ["exports", () => deno(["run", "-A", ...std, ".ci/pack.ts", "--check"])],
  ["layers", () => deno(["run", "-A", ...std, ".ci/layers.ts"])],
  ["floor", () => deno(["run", "-A", ...std, ".ci/floor.ts"])],
  ["shape", () => deno(["run", "-A", ...std, ".ci/shape.ts"])],
  ["words", () => deno(["run", "-A", ...std, ".ci/words.ts"])],
  ["links", () => deno(["run", "-A", ...std, ".ci/links.ts"])],
  ["publish", () => deno(["run", "-A", ...std, ".ci/publish.ts", ...std])],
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
