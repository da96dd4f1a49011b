/**
 * The exits and other troubles of servers during a test run. Servers are on other threads than the run's command,
 * so their reports wait for its last lines in a file that a variable names.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { optionalVariable } from "../../_internal/permissions.ts";
import { REFUSALS_VARIABLE, tellRun } from "./refusals.ts";

export const EXITS_VARIABLE = "GROUNDWORK_SERVER_EXITS";

/** The lines that this thread has reported. */
const reported = new Set<string>();

/**
 * Says at once that a server has ended, since its tests may now hang, and again with its last lines after the run.
 *
 * @param event A clause such as `db on port 5432 was killed by SIGKILL`.
 */
export function reportExit(event: string, lastLines: readonly string[] = []): void {
  tellRun({ type: "knownCause" });

  const sentence = `groundwork: ${event} during the run.`;
  const heading = lastLines.length > 0 ? `${sentence} Its last lines:` : sentence;
  const report = [heading, ...lastLines].join("\n  ");
  const path = optionalVariable(EXITS_VARIABLE);
  try {
    if (path) appendFileSync(path, `${report}\n`, { mode: 0o600 });
    console.error(path ? sentence : report);
  } catch {
    // A full disk may be the very cause.
    console.error(report);
  }
}

/** Prints a sentence at once and after the run, unless another server has reported the same. */
export function reportOnce(sentence: string): void {
  const line = `groundwork: ${sentence}`;
  if (reported.has(line)) return;
  reported.add(line);

  const path = optionalVariable(EXITS_VARIABLE);
  try {
    if (path && readFileSync(path, "utf8").includes(line)) return;
    if (path) appendFileSync(path, `${line}\n`);
  } catch {
    // The line is then printed only now.
  }
  console.error(line);
}

/** Gives the run's files their first block, so that a server can still report that it has filled the disk. */
export function reserveReports(): void {
  for (const path of [EXITS_VARIABLE, REFUSALS_VARIABLE].map(optionalVariable)) {
    try {
      if (path) appendFileSync(path, "\n", { flag: "ax", mode: 0o600 });
    } catch {
      // Another server has made the file.
    }
  }
}
