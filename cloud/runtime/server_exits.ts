/**
 * The servers that have ended by themselves during a test run. They are on other threads than the run's command,
 * so their reports wait for its last lines in a file that a variable names.
 */
import { appendFileSync } from "node:fs";
import { tellRun } from "./refusals.ts";
import { optionalVariable } from "./_variable.ts";

export const EXITS_VARIABLE = "GROUNDWORK_SERVER_EXITS";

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
