/** Replays pipelines that were recorded with `logcli --stdin`, which runs Loki's engine without a server. */
import { recordedCases, separateSteps } from "../../../_internal/testing/recorded_cases.ts";
import { spawnSync } from "node:child_process";
import { found, NOW, openStore, sortedJson } from "../_test_helpers.ts";
import { LogsError } from "../errors.ts";

/** The stream that logcli makes of its input. */
const SELECTOR = '{source="logcli"}';
const FLAGS = ["--stdin", "--quiet", "--forward", "--output=jsonl", "--include-common-labels"];
const REFUSED = "refused";

interface Result {
  readonly line: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** Leaves out the stream's label, and the wording of errors. */
function show(results: readonly Result[]): string {
  return results.map(({ line, labels }) => {
    const { source: _source, __error_details__: _details, ...fields } = labels ?? {};
    return Object.keys(fields).length === 0 ? line : `${line} ${sortedJson(fields)}`;
  }).join("\n") || "nothing";
}

async function runOurs(query: string, lines: string[]): Promise<string> {
  await using logs = await openStore();
  await logs.write(
    { source: "logcli" },
    lines.map((line, at) => ({ line, time: NOW - 1000 + at })),
  );
  try {
    return show(
      (await found(logs, { query })).map(({ line, fields }) => ({ line, labels: fields })),
    );
  } catch (error) {
    if (error instanceof LogsError && error.code === "bad_data") return REFUSED;
    throw error;
  }
}

function runLogcli(query: string, lines: string[]): string {
  const options = { input: lines.join("\n"), encoding: "utf8" } as const;
  const { error, status, stdout, stderr } = spawnSync(
    "logcli",
    ["query", ...FLAGS, query],
    options,
  );
  if (error) throw error;
  if (stderr.includes("Query failed")) return REFUSED;
  if (status !== 0) throw new Error(stderr);
  return show(stdout.split("\n").filter(Boolean).map((row) => JSON.parse(row)));
}

function sessionOf(run: (query: string, lines: string[]) => string | Promise<string>) {
  let lines: string[] = [];
  return separateSteps(async (input) => {
    const [pipeline, ...given] = input.split("\n");
    if (given.length > 0) lines = given;
    return await run(`${SELECTOR} ${pipeline}`, lines);
  });
}

recordedCases("LogQL's pipelines answer as Loki's do", {
  folder: new URL("../testdata/", import.meta.url),
  files: /^logcli$/,
  startOurs: () => sessionOf(runOurs),
  startIncumbent: () => sessionOf(runLogcli),
});
