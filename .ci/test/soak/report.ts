/** What a soak prints at its end. */
import type { Progress } from "../../../_internal/testing/seeds.ts";
import { SEEDED_MARK } from "../kinds.ts";
import { ENDED_EARLY } from "../_report.ts";
import type { Result } from "./record.ts";

/** The longest that a test should take on an idle machine. */
const SLOW_MINUTES = 3;

function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Returns the seeds that repeat a failure, as a value of `GROUNDWORK_SEEDS`. */
function failingSeeds({ firstSeed, cases, state }: Progress): string {
  if (state === "left") return `${firstSeed + cases}`;
  // Any case so far may have made the process die or hang, or a check after the loop fail.
  return state === "running" ? `${firstSeed}-` : `${firstSeed}-${firstSeed + cases - 1}`;
}

export function repeatCommand({ file, name, progress }: Result): string {
  const seeds = progress === undefined ? "" : ` GROUNDWORK_SEEDS=${failingSeeds(progress)}`;
  const filter = name.startsWith(ENDED_EARLY) ? "" : ` --filter ${quote(name)}`;
  return `GROUNDWORK_SOAK=1${seeds} deno task test ${file}${filter}`;
}

function describeGenerators(results: readonly Result[]): string[] {
  const generators = results.filter(({ name }) => name.includes(SEEDED_MARK));
  if (generators.length === 0) return [];

  const rows = generators.map(({ file, name, outcome, seconds, progress }) => {
    const verdict = { passed: "ok", failed: "FAILED", skipped: "not run" }[outcome];
    const cases = progress?.cases ?? 0;
    const cells = [verdict, cases, Math.round(seconds), progress?.firstSeed ?? "-"];
    return `${cells.map((cell) => String(cell).padStart(11)).join("")}  ${file}: ${name}`;
  });
  const minutesOf = (field: "seconds" | "cpuSeconds"): string =>
    (generators.reduce((sum, result) => sum + (result[field] ?? 0), 0) / 60).toFixed(1);
  const begun = generators.filter(({ progress }) => progress !== undefined);

  return [
    ["result", "cases", "seconds", "first seed"].map((title) => title.padStart(11)).join(""),
    ...rows,
    `${begun.length} of ${generators.length} generators ran, for ${minutesOf("seconds")} minutes ` +
    `(CPU: ${minutesOf("cpuSeconds")}).`,
  ];
}

function describeTolerated(results: readonly Result[]): string[] {
  const rows = results.flatMap(({ file, name, progress }) =>
    progress?.tolerated
      ? `  ${progress.tolerated} in ${progress.cases} cases  ${file}: ${name}`
      : []
  );
  return rows.length === 0 ? [] : ["Differences that the original's manual allows:", ...rows];
}

function describeSlowTests(results: readonly Result[]): string[] {
  const rows = results
    .filter(({ seconds, shareSeconds = 0 }) => seconds - shareSeconds > SLOW_MINUTES * 60)
    .sort((a, b) => b.seconds - a.seconds)
    .map(({ file, name, seconds, cpuSeconds = 0 }) =>
      `  ${Math.round(seconds)} s (CPU: ${Math.round(cpuSeconds)} s)  ${file}: ${name}`
    );
  const title = `Tests that took over ${SLOW_MINUTES} minutes, not counting a generator's share:`;
  return rows.length === 0 ? [] : [title, ...rows];
}

export function describeSoak(results: readonly Result[], commit: string): string[] {
  const lines = [describeGenerators, describeTolerated, describeSlowTests].flatMap((describe) =>
    describe(results)
  );
  for (const [other, { length }] of Map.groupBy(results, (result) => result.commit)) {
    if (other !== commit) lines.push(`${length} results are from ${other}, not from ${commit}.`);
  }

  const failures = results.filter(({ outcome }) => outcome === "failed");
  if (failures.length > 0) lines.push("To repeat the failures:");
  return [...lines, ...failures.map((failure) => `  ${repeatCommand(failure)}`)];
}
