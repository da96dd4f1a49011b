/**
 * The revisions, ranges and paths of a command line.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type DateStyle, parseDateStyle } from "../text/date.ts";
import type { RevArguments } from "../verbs/revisions.ts";
import type { Cli } from "./cli.ts";

/** Whether a command falls back on `HEAD`. */
export function namesNothing(revs: RevArguments): boolean {
  return revs.names.length === 0 && !revs.all;
}

/** Options with a separate value, for {@linkcode parseRevs}. */
export const VALUE_OPTIONS: ReadonlySet<string> = new Set([
  "-n",
  "-L",
  "-I",
  "-S",
  "-G",
  "-O",
  "-l",
  "--max-count",
  "--skip",
  "--since",
  "--since-as-filter",
  "--skip-to",
  "--rotate-to",
  "--after",
  "--until",
  "--before",
  "--author",
  "--committer",
  "--grep",
  "--grep-reflog",
  "--format",
  "--date",
  "--inter-hunk-context",
  "--src-prefix",
  "--dst-prefix",
  "--line-prefix",
  "--diff-algorithm",
  "--stat-width",
  "--stat-name-width",
  "--stat-count",
  "--diff-filter",
  "--output",
  "--min-parents",
  "--max-parents",
]);

/** Date mode from `--date` and `log.date`. */
export function dateMode(cli: Cli, text: ByteString | undefined): DateStyle | undefined {
  const chosen = text ?? cli.config.get("log.date");
  return chosen === undefined ? undefined : parseDateStyle(chosen);
}
