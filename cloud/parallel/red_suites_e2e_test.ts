// @ts-nocheck: tests need no type annotations
/** Suites that fail serially must fail under `--parallel` too, and their mended forms must pass. */
// Needs Deno: it runs Deno's own test runner.
import { assertEquals, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { dirname, fromFileUrl, join } from "@std/path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { startRedis } from "../testing/mod.ts";
import { drawRedSuite } from "./_test_red_suites.ts";
import { GENERATIONS, Installations } from "./_test_runners.ts";

const ENTRY = fromFileUrl(new URL("../groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));
const DENO_FLAGS = ["-A", "--no-check", "--no-config", "--unstable-lazy-dynamic-imports"];
const GROUNDWORK = [Deno.execPath(), "run", ...DENO_FLAGS, `--import-map=${IMPORT_MAP}`, ENTRY];
const PLANTED = "the planted fault";

const ignore = Deno.build.os !== "linux" || !isInstalled("curl");

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

async function run({ files, packages }, [program, ...args], variables = {}) {
  using folder = folderWith(files);
  const modules = packages && await installations.modulesFor(packages);
  if (modules) Deno.symlinkSync(modules, join(folder.path, "node_modules"));

  const path = [modules && join(modules, ".bin"), dirname(Deno.execPath()), Deno.env.get("PATH")];
  const PATH = path.filter(Boolean).join(":");
  const env = { PATH, APP_PORT: String(freePort()), TZ: "UTC", NO_COLOR: "1", ...variables };
  const options = { args, env, cwd: folder.path, stdin: "null" };
  const { code, stdout, stderr } = await new Deno.Command(program, options).output();
  return { code, output: [stdout, stderr].map((text) => new TextDecoder().decode(text)).join("") };
}

async function runSerially(suite) {
  await using redis = await startRedis();
  return await run(suite, suite.command, { REDIS_URL: redis.url });
}

function runInParallel(suite) {
  return run(suite, [...GROUNDWORK, "run", "redis", ...suite.options, "--", ...suite.command]);
}

ifAllowed.test("a suite that fails serially fails in parallel (seeded)", { ignore }, async () => {
  const falseGreens = [];
  for (const seed of drawSeeds([2, 3, 5, 12])) {
    const suite = drawRedSuite(seed);
    const title = `seed ${seed}: ${suite.name}`;
    const serial = await runSerially(suite);
    assertNotEquals(serial.code, 0, `${title}\n${serial.output}`);
    assertStringIncludes(serial.output, PLANTED, title);

    const { code, output } = await runInParallel(suite);
    console.log(`${title}: exit code ${code}`);
    if (code === 0) falseGreens.push(`${title}\n${output}`);
    // A run that cannot start would fail too.
    else if (!output.includes(PLANTED)) assertMatch(output, /^groundwork: The run fails, since/m);
  }
  assertEquals(falseGreens, []);
});

const ORDER = "a declared order";
const PORT = "a client of a fixed port";
/** The first seed gives Mocha `--sort` and Vitest `groupOrder`, and the second `--file` and a sequencer. */
const ORDER_SEEDS = [1, 2];

const MENDED = [
  ...ORDER_SEEDS.map((seed) => ({ seed, fault: ORDER, runner: "mocha", major: 11 })),
  { seed: 2, fault: ORDER, runner: "vitest", major: 3 },
  { fault: PORT, runner: "deno" },
  { fault: "a client of a closed port", runner: "node", major: 22 },
  { fault: "a package that changes Deno's process" },
];
const MENDED_IN_SOAK = [
  { fault: ORDER, runner: "jest" },
  ...GENERATIONS.flatMap(({ vitest: major }) =>
    ORDER_SEEDS.map((seed) => ({ seed, fault: ORDER, runner: "vitest", major }))
  ),
  ...["mocha", "jest", "vitest", "ava"].map((runner) => ({ fault: PORT, runner })),
  ...["node", "deno"].map((runner) => ({ fault: "another file's port", runner })),
];

for (const choices of [...MENDED, ...MENDED_IN_SOAK]) {
  const { seed = 1 } = choices;
  const suite = drawRedSuite(seed, { ...choices, isMended: true });
  const isQuick = MENDED.includes(choices);
  const title = `a suite passes with ${suite.name}, seed ${seed}${isQuick ? "" : " (soak)"}`;

  ifAllowed.test(title, { ignore: ignore || !(isQuick || IS_SOAK) }, async () => {
    const { code, output } = await runInParallel(suite);
    assertEquals(code, 0, output);
  });
}
