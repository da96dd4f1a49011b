/**
 * The entries that `log --walk-reflogs` visits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { parseSignature } from "../objects/objects.ts";
import type { ReflogEntry } from "../refs/reflog.ts";
import { currentBranch, refsCalled, spellOutBranch } from "../revision.ts";
import { die } from "../verbs/context.ts";
import type { RevArguments } from "../verbs/revisions.ts";
import { timeArgument } from "../verbs/time_arguments.ts";
import type { Cli } from "./cli.ts";

/** An entry of a reflog, with its place there. */
export interface WalkedEntry extends ReflogEntry {
  /** The name of the ref, as it is shown. */
  readonly ref: ByteString;
  /** The number of newer entries. */
  readonly position: number;
  /** When it was written, in epoch seconds. */
  readonly time: number;
  /** How the user has named the first entry, if at all. */
  readonly selectedBy: "count" | "date" | undefined;
}

const SELECTOR = /^(?<ref>.*?)(?:@\{(?:(?<count>\d+)|(?<date>[^}]*))\})?$/s;

/** Returns the entries from the one that a name selects, oldest first. */
function entriesFrom(cli: Cli, name: ByteString): WalkedEntry[] {
  const { repo } = cli;
  const { ref: typed, count, date } = SELECTOR.exec(spellOutBranch(repo, name))!.groups!;
  const ref = typed || (currentBranch(repo) ?? "HEAD");
  const logged = refsCalled(repo, ref).find(({ name }) => repo.refs.hasLog(name));
  const log = (logged && repo.refs.readLog(logged.name)) ?? [];

  const selectedBy = count !== undefined ? "count" : date !== undefined ? "date" : undefined;
  const entries = log.map((entry, at): WalkedEntry => ({
    ...entry,
    ref: ref.replace(/^refs\/heads\//, ""),
    position: log.length - 1 - at,
    time: parseSignature(entry.who).time,
    selectedBy,
  }));

  if (date === undefined) return entries.filter(({ position }) => position >= Number(count ?? 0));
  const latest = timeArgument(cli, date);
  return entries.slice(0, entries.findLastIndex(({ time }) => time <= latest) + 1);
}

/** Yields the entries of the named reflogs, merged by time. Each log keeps its own order. */
export function* walkReflogs(cli: Cli, revs: RevArguments): Generator<WalkedEntry> {
  if (revs.exclude.length > 0) die("Cannot walk the reflogs of a range; name only refs");

  const logs = revs.include.map(({ name }) => entriesFrom(cli, name));
  const nextTime = (log: readonly WalkedEntry[]) => log.at(-1)?.time ?? -Infinity;
  for (let left = logs.reduce((sum, { length }) => sum + length, 0); left > 0; left--) {
    yield logs.reduce((best, log) => nextTime(log) > nextTime(best) ? log : best).pop()!;
  }
}
