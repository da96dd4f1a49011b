// @ts-nocheck: tests need no type annotations
/** Compares serial and parallel runs of generated projects. `GROUNDWORK_SEEDS=100-200` picks the projects. */
import { assert, assertEquals, assertMatch, equal } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { catalogOf } from "./_test_catalog.ts";
import { withDrawnLeaks } from "./_test_drawn_leaks.ts";
import { generateProject } from "./_test_generator.ts";
import { Installations } from "./_test_runners.ts";
import { readVerdict } from "./_test_verdict.ts";

const ignore = Deno.build.os !== "linux";
/** Each with the seeds that it runs by default. */
const SERIES = [
  { name: "projects", reuses: false, seeds: IS_SOAK ? "0-500" : "10-11" },
  { name: "projects with reused workers", reuses: true, seeds: IS_SOAK ? "0-300" : "1-2" },
];
/** The seeds of one test, which has a deadline. */
const BATCH_SIZE = 5;

/** The line that must name a project's trait, and whether a red run may then be green. */
const CAUSES = {
  crash: { line: /^groundwork: A test ended its process/m },
  bail: { line: /^groundwork: The runner stops after a failure/m },
  order: { line: /^groundwork: .* orders the files/m, mayTurnGreen: true },
  audit: { line: /^groundwork: audit\.cjs used the original redis/m, mayTurnGreen: true },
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

  const named = [...project.traits].filter((trait) => CAUSES[trait].line.test(parallel.output));
  if (named.length === 0) assertEquals(actual, expected, story);

  const hasTurnedGreen = expected.code !== 0 && actual.code === 0;
  assert(!hasTurnedGreen || named.some((trait) => CAUSES[trait].mayTurnGreen), story);
  return `names ${named.join(" and ")} (${size})`;
}

for (const { name, reuses, seeds } of SERIES) {
  const [firstSeed, endSeed = firstSeed + 1] = (setting("GROUNDWORK_SEEDS") ?? seeds).split("-")
    .map(Number);

  for (let first = firstSeed; first < endSeed; first += BATCH_SIZE) {
    const end = Math.min(first + BATCH_SIZE, endSeed);
    const title = `generated ${name}, ${first} to ${
      end - 1
    }, give the serial verdict or name the cause`;

    ifAllowed.test(title, { ignore }, async (t) => {
      for (let seed = first; seed < end; seed++) {
        const project = generateProject(seed, reuses);
        const { runner, packages } = project;
        await t.step(`seed ${seed}`, async () => {
          const modules = await installations.modulesFor(packages);
          const drawn = reuses ? withDrawnLeaks(project, await catalogOf(modules), seed) : project;
          const outcome = await compare(drawn, modules, chooseOptions(seed, reuses));
          console.log(`seed ${seed}, ${runner} ${packages[runner]}: ${outcome}`);
        });
      }
    });
  }
}
