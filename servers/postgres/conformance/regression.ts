/** PostgreSQL's regression scripts through `psql`, and its isolation specs through `isolationtester`. */
import { withMaskedSentences } from "./sentences.ts";
import {
  describeDifference,
  type FileResult,
  isSelected,
  listFiles,
  readApplicable,
  type Refusals,
  runOnFile,
  type RunOptions,
} from "./suite.ts";

export const ISOLATION_TESTER =
  "/usr/lib/postgresql/15/lib/pgxs/src/test/isolation/isolationtester";

/**
 * The ceiling on the statements that fail in PostgreSQL and not in the engine, by script of the suite
 * `postgres`. The other scripts may have none.
 */
const MAX_ACCEPTED: Record<string, number> = {
  // A constant that fails in a branch of CASE that no row takes.
  case: 1,
  // Both follow the setting `restrict_nonsystem_relation_kind`, which fails with 0A000.
  create_view: 2,
  // RETURNING xmin of a row that moves between partitions with different layouts.
  update: 1,
};

/** The wrongly accepted statements of a script, if they are more than its ceiling allows. */
export function acceptedOverCeiling({ name, refusals }: FileResult): string[] {
  const accepted = refusals?.accepted ?? [];
  return accepted.length > (MAX_ACCEPTED[name] ?? 0) ? accepted : [];
}

const SETTINGS = {
  PGTZ: "PST8PDT",
  PGDATESTYLE: "Postgres, MDY",
  PGOPTIONS: "-c intervalstyle=postgres_verbose -c statement_timeout=20s",
  LC_MESSAGES: "C",
  PGCLIENTENCODING: "UTF8",
};

/** The lines of a script, with the data of COPY blanked: `psql` echoes neither that nor empty lines. */
function echoedLines(script: string): string[] {
  return script.replace(
    /(?<=from std(?:in|out).*\n)(?:(?!.*;$).*\n)*?\\\.$/gim,
    (data) => data.replace(/.+/g, ""),
  ).split("\n");
}

/** The output of `psql` after each line of the script that it reached, by line number. */
function splitOutput(script: readonly string[], output: string): Map<number, string[]> {
  const units = new Map<number, string[]>();
  let unit: string[] = [];
  let next = 0;
  for (const line of withMaskedSentences(output).split("\n")) {
    while (script[next] === "") next++;
    if (line === script[next]) units.set(++next, unit = []);
    else unit.push(line);
  }
  return units;
}

function statementEndingAt(script: readonly string[], line: number): string {
  const start = script.slice(0, line - 1).findLastIndex((text) => /;\s*(--.*)?$|^$|^--/.test(text));
  return script.slice(start + 1, line).join(" ").replace(/\s+/g, " ").slice(0, 300);
}

function errorsOf(output: readonly string[] = []): string[] {
  return output.filter((line) => line.startsWith("ERROR:  "));
}

/** A statement that was not reached counts as accepted, so that a crash cannot lower the count. */
function findRefusals(
  expected: Map<number, string[]>,
  actual: Map<number, string[]>,
  describe: (line: number) => string,
): Refusals {
  let total = 0;
  const accepted = [];
  for (const [line, output] of expected) {
    const errors = errorsOf(output);
    const missed = errors.slice(errorsOf(actual.get(line)).length);
    total += errors.length;
    accepted.push(...missed.map((error) => `${describe(line)}\n  - ${error}`));
  }
  return { total, accepted };
}

/**
 * The scripts share one database, so one that is run alone may miss the tables of another. The `psql` in
 * `PATH` must be of the suite's version.
 */
export async function* runRegression(
  { folder, names, open }: RunOptions,
  suite: "postgres" | "postgres18" = "postgres",
): AsyncIterable<FileResult> {
  const root = `${folder}/${suite}`;
  await using target = await open();
  const psql = [
    "psql",
    "-Xaq",
    "-v",
    "HIDE_TABLEAM=on",
    "-v",
    "HIDE_TOAST_COMPRESSION=on",
    target.url,
  ];
  const run = (name: string) =>
    runOnFile(psql, `${root}/sql/${name}.sql`, {
      ...SETTINGS,
      PG_ABS_SRCDIR: root,
      PG_LIBDIR: root,
      PG_DLSUFFIX: ".so",
    });
  await run("test_setup");
  for (const [name, lines] of readApplicable(suite)) {
    if (!isSelected(name, names)) continue;
    const script = echoedLines(Deno.readTextFileSync(`${root}/sql/${name}.sql`));
    const expected = splitOutput(script, Deno.readTextFileSync(`${root}/expected/${name}.out`));
    const actual = splitOutput(script, await run(name));
    const describe = (line: number) => `${name}:${line} ${statementEndingAt(script, line)}`;
    const failures = lines.flatMap((line) => {
      const wanted = expected.get(line) ?? ["(not in the expected output)"];
      const got = actual.get(line) ?? ["(not reached)"];
      if (JSON.stringify(wanted) === JSON.stringify(got)) return [];
      return `${describe(line)}\n${describeDifference(wanted, got)}`;
    });
    yield {
      name,
      total: lines.length,
      failures,
      refusals: findRefusals(expected, actual, describe),
    };
  }
}

/** The engine has plans of its own, so only the place of each is compared. */
function withoutPlans(output: string): string {
  return withMaskedSentences(output).replace(/^QUERY PLAN *\n[^]*?^\(\d+ rows?\)$/gm, "QUERY PLAN");
}

export async function* runIsolation(
  { folder, names, open }: RunOptions,
): AsyncIterable<FileResult> {
  const root = `${folder}/postgres_isolation`;
  for (const file of listFiles(`${root}/specs`).filter((file) => isSelected(file, names))) {
    const name = file.replace(".spec", "");
    await using target = await open();
    const output = await runOnFile([ISOLATION_TESTER, target.url], `${root}/specs/${file}`, {
      ...SETTINGS,
      PGISOLATIONTIMEOUT: "20",
    });
    const actual = withoutPlans(output);
    const variants = listFiles(`${root}/expected`).filter((other) =>
      other.replace(/(_\d)?\.out$/, "") === name
    )
      .map((other) => withoutPlans(Deno.readTextFileSync(`${root}/expected/${other}`)));
    const failures = variants.includes(actual)
      ? []
      : [`${name}\n${describeDifference(variants.at(-1)!.split("\n"), actual.split("\n"))}`];
    yield { name, total: 1, failures };
  }
}
