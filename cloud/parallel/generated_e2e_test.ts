// @ts-nocheck: tests need no type annotations
/** Compares serial and parallel runs of generated projects. */
import { assert, assertEquals, assertGreater, assertMatch, equal } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { catalogOf } from "./_test_catalog.ts";
import { withDrawnLeaks } from "./_test_drawn_leaks.ts";
import { generateProject, RUNNERS } from "./_test_generator.ts";
import { Installations } from "./_test_runners.ts";
import { readVerdict } from "./_test_verdict.ts";

const ignore = Deno.build.os !== "linux";
/** The short forms together have one small project for each runner. */
const SERIES = [
  { name: "projects", reuses: false, seedsByRunner: { mocha: 10, jest: 9, node: 64, ava: 18 } },
  { name: "projects with reused workers", reuses: true, seedsByRunner: { vitest: 1 } },
];

/** The line that must name a project's trait. */
const CAUSES = {
  crash: /^groundwork: A test ended its process/m,
  bail: /^groundwork: The runner stops after a failure/m,
  order: /^groundwork: Cannot give each test file its own forks: .*(?:orders the files|--sort)/m,
  audit: /^groundwork: audit\.cjs used the original redis/m,
};

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

function chooseOptions(seed, reuses) {
  const random = new Random(-seed - 1);
  return [
    `--parallel=${random.pick(reuses ? [1, 1, 2] : [2, 2, 3])}`,
    ...random.chance(0.2) ? ["--isolate file"] : [],
    ...reuses ? ["--reuse-workers"] : [],
  ];
}

/** The tests of a file that the run names for a second try have run more than once. */
function withoutRepeats({ verdict }, output) {
  const files = output.match(/(?<=^groundwork: \S+)f\d(?=\.test\.mjs failed)/gm) ?? [];
  const ran = verdict.ran.filter((title, index) =>
    !files.includes(title.slice(0, 2)) || title !== verdict.ran[index - 1]
  );
  return { ...verdict, ran };
}

/** Returns "agrees", or the trait that the parallel run has named as the cause of its difference. */
async function compare(project, modules, options) {
  const serial = await readVerdict(project, modules);
  const parallel = await readVerdict(project, modules, options);
  const story = `${options.join(" ")} -- ${project.script}\n${serial.output}\n${parallel.output}`;
  // Two runs that cannot start would agree too.
  assertMatch(parallel.output, /^groundwork: \d+ workers?, /m, story);

  const [expected, actual] = [serial, parallel].map((run) => withoutRepeats(run, parallel.output));
  if (IS_SHORT_FORM) assertGreater(expected.ran.length, 0, story);
  const reuse = /\d+ of \d+ files ran in a reused worker/.exec(parallel.output) ?? [];
  const notes = expected.notes.length > 0
    ? [`notes of ${expected.notes.filter(Boolean).length} files`]
    : [];
  const size = [
    `${expected.results.length} results`,
    `exit code ${expected.code}`,
    ...notes,
    ...reuse,
  ].join(", ");
  if (equal(actual, expected)) return `agrees (${size})`;

  const named = [...project.traits].filter((trait) => CAUSES[trait].test(parallel.output));
  if (named.length === 0) assertEquals(actual, expected, story);

  const hasTurnedGreen = expected.code !== 0 && actual.code === 0;
  assert(!hasTurnedGreen, story);
  return `names ${named.join(" and ")} (${size})`;
}

Deno.test("the short forms have a seed for each runner", () => {
  const runners = SERIES.flatMap(({ seedsByRunner }) => Object.keys(seedsByRunner));
  assertEquals(new Set(runners), new Set(RUNNERS));
});

for (const { name, reuses, seedsByRunner } of SERIES) {
  const title = `generated ${name} give the serial verdict or name the cause (seeded)`;

  ifAllowed.test(title, { ignore }, async () => {
    const compared = new Set();
    for (const seed of drawSeeds(Object.values(seedsByRunner))) {
      const project = generateProject(seed, reuses);
      const { runner, packages } = project;
      const modules = await installations.modulesFor(packages);
      const drawn = reuses ? withDrawnLeaks(project, await catalogOf(modules), seed) : project;

      const outcome = await compare(drawn, modules, chooseOptions(seed, reuses));
      console.log(`seed ${seed}, ${runner} ${packages[runner]}: ${outcome}`);
      compared.add(runner);
    }
    if (IS_SHORT_FORM) assertEquals(compared, new Set(Object.keys(seedsByRunner)));
  });
}
