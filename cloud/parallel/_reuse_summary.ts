/** The lines about `--reuse-workers`. */
import { shellWord } from "../stack/program.ts";
import { count, eventsOf } from "./_events.ts";
import { describeOutput } from "./preload/progress.ts";
import type { ReuseFailure, RunEvent } from "./preload/run_folder.ts";

const MAX_ERROR_LENGTH = 160;

function describeFailure({ file, outcome, detail = "" }: ReuseFailure): string {
  switch (outcome) {
    case "passed": {
      const error = detail.match(/.+/)?.[0].slice(0, MAX_ERROR_LENGTH);
      return `${file} failed in a reused worker, and passed in a new process, which counts.` +
        (error ? ` The first error was: ${error}` : "");
    }
    case "failed":
      return `${file} failed in a reused worker, and again in a new process.`;
    case "stands":
      return `${file} failed in a reused worker, which may be the cause. It got no second try, ` +
        `since the data that it began with cannot be restored: ${detail}.`;
    case "crash":
      return `${file} ended the process of a reused worker, and got no second try.`;
  }
}

function formatFresh(patterns: readonly string[], isGlobalSetup: boolean): string {
  return isGlobalSetup
    ? `fresh: [${patterns.map((pattern) => JSON.stringify(pattern)).join(", ")}]`
    : patterns.map((pattern) => `--fresh ${shellWord(pattern)}`).join(" ");
}

/** A pattern without a file may be misspelt. The run still passes, since a shard can leave its files out. */
function describeUnmatched(events: readonly RunEvent[], isGlobalSetup: boolean): string[] {
  const patterns = new Set(eventsOf(events, "freshPattern").map(({ pattern }) => pattern));
  for (const { pattern } of eventsOf(events, "freshMatch")) patterns.delete(pattern);
  if (patterns.size === 0 || eventsOf(events, "file").length === 0) return [];
  return [`No test file of this run matches ${formatFresh([...patterns], isGlobalSetup)}`];
}

/** Gives the option for the files whose failure was, or may have been, due to the reuse. */
function adviseFresh(failures: readonly ReuseFailure[], isGlobalSetup: boolean): string[] {
  const suspects = failures.filter(({ outcome }) => outcome !== "failed").map(({ file }) => file);
  const files = [...new Set(suspects)];
  if (files.length === 0) return [];

  const option = formatFresh(files, isGlobalSetup);
  const subject = files.length === 1 ? "that file" : "those files";
  return [`To give ${subject} a new process from the start, add ${option}`];
}

function describeReuse(events: readonly RunEvent[]): string[] {
  const files = eventsOf(events, "file");
  const doubts = eventsOf(events, "doubt");
  const reusedCount = files.filter(({ isReused }) => isReused).length;
  if (reusedCount + doubts.length === 0) return [];

  const line = `${reusedCount} of ${count(files.length, "file")} ran in a reused worker.`;
  const [commonest] = [...Map.groupBy(doubts, ({ reason }) => reason).values()]
    .sort((one, other) => other.length - one.length);
  if (commonest === undefined) return [line];

  const replaced = `${count(doubts.length, "worker")} had to be replaced`;
  const share = commonest.length === doubts.length ? "" : `, ${commonest.length} of them`;
  return [`${line} ${replaced}${share} because ${commonest[0]!.reason}.`];
}

export function listReuseLines(events: readonly RunEvent[], isGlobalSetup = false): string[] {
  const failures = eventsOf(events, "reuseFailure");
  const subject = eventsOf(events, "file").some(({ isReused }) => isReused)
    ? "Some workers"
    : "Workers";
  return [
    ...eventsOf(events, "notReused").map(({ reason }) => `${subject} were not reused: ${reason}.`),
    ...failures.map(describeFailure),
    ...adviseFresh(failures, isGlobalSetup),
    ...describeUnmatched(events, isGlobalSetup),
    ...describeReuse(events),
  ];
}

/** Names the files that were running when the run ended, with the output that the reporter never got. */
export function listUnfinished(events: readonly RunEvent[]): string[] {
  return eventsOf(events, "unfinished").map(({ file, output }) =>
    `${file} had not finished.${describeOutput(output)}`
  );
}
