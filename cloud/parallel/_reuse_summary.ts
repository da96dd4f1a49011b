/** The lines about `--reuse-workers`. */
import { count, eventsOf } from "./_events.ts";
import type { Outcome, RunEvent, SecondTry } from "./preload/run_folder.ts";

const MAX_ERROR_LENGTH = 160;
const OUTCOMES: Readonly<Record<Outcome, string>> = {
  failed: "failed in a reused worker, and again in a new process.",
  misfit: "failed only because its worker was reused, so its result is that of a new process.",
  unsteady:
    "failed in a reused worker, but further runs on new forks did not show the reuse to be the cause. " +
    "So its first failure counts: it may be flaky, or depend on an earlier file's data.",
  crash: "ended the process of a reused worker, and got no second try.",
};

function describeSecondTry({ file, outcome, error }: SecondTry): string {
  const [firstLine] = error?.match(/.+/) ?? [];
  const cause = firstLine && ` A package may keep state: ${firstLine.slice(0, MAX_ERROR_LENGTH)}`;
  return `${file} ${OUTCOMES[outcome]}${cause ?? ""}`;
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

export function listReuseLines(events: readonly RunEvent[]): string[] {
  const subject = eventsOf(events, "file").some(({ isReused }) => isReused)
    ? "Some workers"
    : "Workers";
  return [
    ...eventsOf(events, "notReused").map(({ reason }) => `${subject} were not reused: ${reason}.`),
    ...eventsOf(events, "secondTry").map(describeSecondTry),
    ...describeReuse(events),
  ];
}
