/**
 * The contract for a store's whole life: deletions, expiry, background work and restarts of every
 * kind. A store joins with one call of {@linkcode lifeContract}.
 *
 * - `GROUNDWORK_SEEDS`: the seeds, one for each life.
 * - `GROUNDWORK_TRACE`: how many lines of its history a failure shows.
 * - `GROUNDWORK_V0_5_0`: the source of the release whose folders this version must open.
 * - `GROUNDWORK_LIFE_SOURCE`: the source of a release to test instead of this version.
 */
import { assertEquals } from "@std/assert";
import * as files from "../disk/file_system.ts";
import { isWindows } from "../platform_rules.ts";
import { ObservedDisk } from "./life/disk.ts";
import { assertLevel } from "./life/growth.ts";
import { History } from "./life/history.ts";
import { Life } from "./life/life.ts";
import { observeFiles } from "./life/observe_files.ts";
import type { Ending, LifeSubject } from "./life/subject.ts";
import { ifAllowed } from "./permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "./seeds.ts";
import { IS_SOAK, setting } from "./settings.ts";

const RESTARTS_PER_LIFE = 20;
const SPARE_RESTARTS = 60;
const RESTARTS_AFTER_UPGRADE = 3;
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
  { restarts, isUpgrade }: { restarts: number; isUpgrade: boolean },
): Promise<void> {
  const { RealFileSystem } = await life.load("_internal/disk/file_system.ts", files);
  using disk = new ObservedDisk(life.folder);
  using _files = observeFiles(disk, RealFileSystem.prototype);
  using _otherFiles = await subject.observe?.(disk, life);
  life.model = await subject.begin(life);
  await using history = new History(subject, life, disk);

  try {
    if (isUpgrade) await history.runPreviousRelease();
    await history.start();

    let endings: Ending[] = [];
    for (let restart = 0; restart < restarts; restart++) {
      if (endings.length === 0) endings = life.random.shuffled(endingsOf(subject));
      const ending = endings.pop()!;
      await history.restart(ending);
      life.count(ending);
    }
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
    await live(subject, life, { restarts, isUpgrade: false });
    done += restarts;
    if (IS_SHORT_FORM && done >= total && missing().length === 0) break;
  }

  const summary = events.map((kind) => `${kind}: ${counts.get(kind) ?? 0}`).join("; ");
  console.log(`${subject.name}: ${done} restarts (${summary})`);
  if (IS_SHORT_FORM || done >= total + SPARE_RESTARTS) {
    assertEquals(missing(), [], `Never happened: ${missing().join(", ")}`);
  }
}

async function checkUpgrades<Store, Model>(subject: LifeSubject<Store, Model>) {
  for (const seed of drawSeeds(2)) {
    using life = new Life<Store, Model>(seed);
    await live(subject, life, { restarts: RESTARTS_AFTER_UPGRADE, isUpgrade: true });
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

function upgradeObstacle(): string | undefined {
  if (!setting("GROUNDWORK_V0_5_0")) return "needs GROUNDWORK_V0_5_0";
  return globalThis.navigator?.userAgent.startsWith("Deno") ? undefined : "needs Deno";
}

/** Registers the tests of a store's life. One that cannot run here is skipped, with the reason. */
export function lifeContract<Store, Model>(subject: LifeSubject<Store, Model>): void {
  const register = (title: string, run: () => Promise<void>, obstacle?: string) => {
    const reason = isWindows() ? "needs POSIX files" : obstacle;
    const name = `${subject.name} ${title}${reason ? ` (${reason})` : ""}`;
    ifAllowed.test(name, { ignore: reason !== undefined }, run);
  };
  const restarts = subject.restarts ?? 40;

  register("equals its model after every restart (seeded)", () => checkLives(subject, restarts));

  if (subject.notApplicable?.["previous release"] === undefined) {
    const run = () => checkUpgrades(subject);
    register("goes on from a folder of the previous release (seeded)", run, upgradeObstacle());
  }

  for (const workload of Object.keys(subject.steady)) {
    register(`stays level under ${workload}`, () => checkGrowth(subject, workload));
  }
}
