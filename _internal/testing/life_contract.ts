/**
 * The contract for a store's whole life: deletions, expiry, background work and restarts of every
 * kind. A store joins with one call of {@linkcode lifeContract}.
 *
 * - `GROUNDWORK_SEEDS`: the seeds, one for each life.
 * - `GROUNDWORK_TRACE`: how many lines of its history a failure shows.
 */
import { assertEquals } from "@std/assert";
import { RealFileSystem } from "../disk/file_system.ts";
import { isWindows } from "../platform_rules.ts";
import { ObservedDisk } from "./life/disk.ts";
import { assertLevel } from "./life/growth.ts";
import { History } from "./life/history.ts";
import { Life } from "./life/life.ts";
import { observeFiles } from "./life/observe_files.ts";
import { checkStoredLives, saveLife } from "./life/stored_lives.ts";
import type { Ending, LifeSubject } from "./life/subject.ts";
import { ifAllowed } from "./permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "./seeds.ts";
import { IS_SOAK, setting } from "./settings.ts";
import { type Fixtures, recordFixtures } from "./store/fixtures.ts";

const RESTARTS_PER_LIFE = 20;
const SPARE_RESTARTS = 60;
const ENDINGS: Ending[] = [
  "close",
  "crash",
  "power cut",
  "crash, then power cut",
  "failed removal",
  "backup",
  "absence",
];

function endingsOf<Store, Model>(subject: LifeSubject<Store, Model>): Ending[] {
  const { notApplicable = {}, replicas } = subject;
  return ENDINGS
    .filter((ending) => !Object.keys(notApplicable).some((name) => ending.includes(name)))
    .filter((ending) => ending !== "absence" || replicas !== undefined);
}

async function live<Store, Model>(
  subject: LifeSubject<Store, Model>,
  life: Life<Store, Model>,
  run: (history: History<Store, Model>) => Promise<void>,
): Promise<void> {
  using disk = new ObservedDisk(life.folder);
  using _files = observeFiles(disk, RealFileSystem.prototype);
  using _otherFiles = await subject.observe?.(disk, life);
  life.model = await subject.begin(life);
  await using history = new History(subject, life, disk);

  try {
    await run(history);
  } catch (cause) {
    const trace = life.trace.slice(-Number(setting("GROUNDWORK_TRACE") ?? 30)).join("\n  ");
    throw new Error(`GROUNDWORK_SEEDS=${life.seed}: ${cause}\nAfter:\n  ${trace}`, { cause });
  }
}

async function checkLives<Store, Model>(subject: LifeSubject<Store, Model>, total: number) {
  const endings = endingsOf(subject);
  const events = [
    ...endings,
    ...endings.includes("crash") ? ["interrupted file operation"] : [],
    ...endings.includes("failed removal") ? ["refused removal"] : [],
    ...Object.keys(subject.work),
    "compared entry",
  ];
  const operations = Object.keys(subject.operations).map((name) => `operation ${name}`);
  const counts = new Map<string, number>();
  const missing = () => [...events, ...operations].filter((kind) => !counts.get(kind));

  // Timing decides part of what a life reaches, so a short run may need further lives.
  const shortLives = Math.ceil((total + SPARE_RESTARTS) / Math.min(RESTARTS_PER_LIFE, total)) + 1;
  let done = 0;
  for (const seed of drawSeeds(shortLives)) {
    using life = new Life<Store, Model>(seed, counts);
    const wanted = done < total ? total - done : total;
    const restarts = IS_SHORT_FORM ? Math.min(RESTARTS_PER_LIFE, wanted) : RESTARTS_PER_LIFE;
    await live(subject, life, async (history) => {
      await history.start();

      let left: Ending[] = [];
      for (let restart = 0; restart < restarts; restart++) {
        if (left.length === 0) left = life.random.shuffled(endingsOf(subject));
        const ending = left.pop()!;
        await history.restart(ending);
        life.count(ending);
      }
    });
    done += restarts;
    if (IS_SHORT_FORM && done >= total && missing().length === 0) break;
  }

  const summary = events.map((kind) => `${kind}: ${counts.get(kind) ?? 0}`).join("; ");
  console.log(`${subject.name}: ${done} restarts (${summary})`);
  if (IS_SHORT_FORM || done >= total + SPARE_RESTARTS) {
    assertEquals(missing(), [], `Never happened: ${missing().join(", ")}`);
  }
}

async function recordLives<Store, Model>(subject: LifeSubject<Store, Model>, fixtures: Fixtures) {
  for (const [index, ending] of ["closed", "killed"].entries()) {
    using life = new Life<Store, Model>(index + 1);
    await live(subject, life, async (history) => {
      saveLife(fixtures, life, { listing: await history.fill(ending === "killed"), ending });
    });
  }
}

async function checkGrowth<Store, Model>(subject: LifeSubject<Store, Model>, workload: string) {
  const rounds = (subject.rounds ?? 30) * (IS_SOAK ? 5 : 1);
  for (const runs of [rounds, 1]) {
    using life = new Life<Store, Model>(1);
    life.workload = workload;
    life.model = await subject.begin(life);
    await assertLevel(subject, life, { runs, roundsPerRun: rounds / runs });
  }
}

/** Registers the tests of a store's life. One that cannot run here is skipped, with the reason. */
export function lifeContract<Store, Model>(subject: LifeSubject<Store, Model>): void {
  const register = (title: string, run: () => Promise<void>) => {
    const reason = isWindows() ? "needs POSIX files" : undefined;
    const name = `${subject.name} ${title}${reason ? ` (${reason})` : ""}`;
    ifAllowed.test(name, { ignore: reason !== undefined }, run);
  };
  const restarts = subject.restarts ?? 40;

  register("equals its model after every restart (seeded)", () => checkLives(subject, restarts));

  const { fixtures } = subject;
  if (fixtures !== "has stored ports") {
    register(
      "lists all that the folder of each format holds",
      () => checkStoredLives(subject, fixtures),
    );
    recordFixtures(subject.name, () => recordLives(subject, fixtures));
  }

  for (const workload of Object.keys(subject.steady)) {
    register(`stays level under ${workload}`, () => checkGrowth(subject, workload));
  }
}
