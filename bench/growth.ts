/**
 * Checks that nothing grows faster than its job. Each operation runs at two sizes, and the work of each
 * function of the package is counted, so the result is the same on any machine. It exits with 1 if an
 * operation grows too fast, and names the functions.
 *
 * `deno task growth [--quick] [WORD]` runs the operations whose suite or name has the word.
 * `--suite=NAME` runs only that suite. `--quick` takes smaller sizes, and without a word counts several operations together.
 */
import { systemClock } from "../_internal/time.ts";
import type { Operation, Subject, Suite } from "./growth/_suite.ts";
import { fastGrowing, haveGrownBy, totalOf, type Work, WorkCounter } from "./growth/_work.ts";

/** Reading the counters takes as long as ten operations do. */
const QUICK_GROUP_SIZE = 40;

const MAX_CULPRITS = 6;

const isQuick = Deno.args.includes("--quick");
const suiteName = Deno.args.find((argument) => argument.startsWith("--suite="))?.split("=")[1];
const word = Deno.args.find((argument) => !argument.startsWith("--")) ?? "";

// With the clock at rest, no statement pauses for others, so a busy machine gives the same counts.
const startMs = systemClock.now();
Object.assign(systemClock, { now: () => startMs, monotonic: () => 0 });

// V8 counts the blocks only of the functions that it compiles from now on.
const counter = await WorkCounter.start();
const { SUITES } = await import("./growth/_suites.ts");

function groupsOf(operations: Operation[]): Operation[][] {
  const size = isQuick && word === "" ? QUICK_GROUP_SIZE : 1;
  return [...Map.groupBy(operations, ({ isLinear }) => Boolean(isLinear)).values()].flatMap((
    all,
  ) => [...Map.groupBy(all, (_, i) => Math.floor(i / size)).values()]);
}

async function perform(subject: Subject, operations: Operation[]): Promise<void> {
  for (const { name, steps } of operations) {
    for (const step of steps) {
      await subject.run(step).catch((cause) => {
        throw new Error(`Cannot run ${name}: ${step}`, { cause });
      });
    }
  }
}

/** The work of each group when it runs for the second time, and so finds its plans and indexes. */
async function measure(subject: Subject, groups: Operation[][]): Promise<Work[]> {
  const works = [];
  for (const group of groups) {
    await perform(subject, group);
    await counter.take();
    await perform(subject, group);
    works.push(await counter.take());
  }
  return works;
}

/** Prints a line for each operation or group, and returns the number that grow too fast. */
async function check(suite: Suite): Promise<number> {
  const sizes = isQuick ? suite.quickSizes : suite.sizes;
  if (!sizes) return 0;
  await using subject = await suite.open();
  const operations = (await suite.operations(subject, isQuick))
    .filter(({ name }) => `${suite.name} ${name}`.includes(word));
  if (operations.length === 0) return 0;

  const groups = groupsOf(operations);
  await subject.grow(0, sizes[0]);
  const small = await measure(subject, groups);
  await subject.grow(...sizes);
  const large = await measure(subject, groups);

  console.log(`${suite.name}, at ${sizes.join(" and ")}`);
  return groups.filter((group, i) => {
    const culprits = fastGrowing(small[i]!, large[i]!, sizes, Boolean(group[0]!.isLinear));
    const [before, after] = [totalOf(small[i]!), totalOf(large[i]!)];
    const figures = `${(after / before).toFixed(2)} (${before} to ${after})`;
    const names = group.map(({ name }) => name).join(", ");
    const known = isQuick ? undefined : suite.knownFactors?.[names];
    const isExpected = haveGrownBy(culprits, known ?? {});

    const [passed, failed] = known ? ["known", "DIFFERS"] : ["ok   ", "GROWS"];
    console.log(`  ${isExpected ? passed : failed} ${figures} ${names}`);
    for (const culprit of culprits.slice(0, MAX_CULPRITS)) {
      console.log(`          ${culprit.before} to ${culprit.after}: ${culprit.key}`);
    }
    return !isExpected;
  }).length;
}

const chosen = SUITES.filter(({ name }) => suiteName === undefined || name === suiteName);
if (chosen.length === 0) throw new Error(`There is no suite "${suiteName}"`);

let failures = 0;
for (const suite of chosen) failures += await check(suite);
console.log(failures === 0 ? "Nothing grows too fast" : `${failures} grow too fast`);
Deno.exit(failures === 0 ? 0 : 1);
