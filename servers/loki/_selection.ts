/** Turns the conditions of a search into a scan and a pipeline. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import { Re2, Re2Error } from "../../parser/regexp/mod.ts";
import { getLabel, matchesAll } from "../series/internal.ts";
import { globMatcher } from "./_glob.ts";
import { LogsError } from "./errors.ts";
import { type Line, runStages, type Stage } from "./logql/line.ts";
import type { LogQuery } from "./logql/parse_pipeline.ts";
import { containing, lineFilter, matching, needlesOf, type TextTest } from "./logql/stages.ts";
import { checkQuerySize, parseQuery } from "./logql/parse.ts";
import { parseTime } from "./parse_time.ts";
import type { LogFilter, LogLine, TimeInput } from "./protocol.ts";
import type { Contents } from "./storage/contents.ts";
import { FIRST, formatId, LAST, parseId, type Position, positionAt } from "./storage/entry.ts";
import { type Scan, scanEntries } from "./storage/scan.ts";

export interface Selection extends Scan {
  readonly stages: readonly Stage[];
}

/** All lines of a query. Damage goes to the store's log, unless the caller replaces `warn`. */
export function selectionOf({ matchers, stages, needles }: LogQuery): Selection {
  const includes: Scan["includes"] = ({ labels }) => matchesAll(matchers, labels);
  return { low: FIRST, high: LAST, stages, needles, includes, warn() {} };
}

export function parseLogQuery(contents: Contents, text: string): LogQuery {
  const query = parseQuery(text, contents.settings.limits.maxQueryBytes);
  if ("logs" in query) return query.logs;
  throw new LogsError("bad_data", 'this takes a log query such as {app="api"}, not a metric query');
}

export function timeOf(contents: Contents, time: TimeInput): number {
  return parseTime(time, { nowMs: contents.settings.clock.now() });
}

export function positionOfId(id: string): Position {
  const position = parseId(id);
  if (position) return position;
  throw new LogsError("bad_data", `${JSON.stringify(id.slice(0, 60))} is not the ID of a line`);
}

function textTests({ pattern, text, ignoreCase }: LogFilter, maxBytes: number): TextTest[] {
  const tests: TextTest[] = [], flags = ignoreCase ? "(?i)" : "";
  if (text) checkQuerySize(text, maxBytes);
  if (text) tests.push(ignoreCase ? matching(flags + Re2.escape(text)) : containing(text));
  try {
    if (pattern) tests.push(matching(flags + checkQuerySize(pattern, maxBytes)));
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    throw new LogsError("bad_data", `the pattern is not a regular expression: ${error.message}`);
  }
  return tests;
}

/** @throws {LogsError} With the code `bad_data` or `closed`. */
export function select(contents: Contents, filter: LogFilter): Selection {
  contents.checkOpen();
  const { maxQueryBytes } = contents.settings.limits, { source, from, to, signal } = filter;
  const query = parseLogQuery(contents, filter.query || "{}");
  for (const test of textTests(filter, maxQueryBytes)) {
    query.stages.unshift(lineFilter([test], false));
    query.needles.unshift(...needlesOf([test]));
  }
  const names = source === undefined ? undefined : [source].flat();
  if (names?.length === 0 || names?.includes("")) {
    throw new LogsError("bad_data", '"source" is empty');
  }
  checkQuerySize(names?.join() ?? "", maxQueryBytes);
  const globs = names?.map(globMatcher), all = selectionOf(query);
  const low = from === undefined ? FIRST : positionAt(timeOf(contents, from));
  const high = to === undefined ? LAST : positionAt(timeOf(contents, to));
  if (low.timeMs > high.timeMs) throw new LogsError("bad_data", '"from" is later than "to"');
  const includes: Scan["includes"] = (stream) =>
    (globs?.some((matches) => matches(stream.source)) ?? true) && all.includes(stream);
  return { ...all, low, high, signal, includes };
}

/** Yields the lines that pass the pipeline, in groups that may be empty. */
export async function* scanLines(
  contents: Contents,
  selection: Selection,
): AsyncGenerator<Line[], void> {
  const work = selection.stages.length / 4;
  for await (const entries of scanEntries(contents, selection)) {
    const lines: Line[] = [];
    for (const entry of entries) {
      const line = runStages(selection.stages, entry);
      if (line) lines.push(line);
      const turn = work > 0 && turnIfDue(work);
      if (turn) await turn.then(() => selection.signal?.throwIfAborted());
    }
    yield lines;
  }
}

/** The same, up to a number of lines. */
export async function* scanSome(
  contents: Contents,
  selection: Selection,
  limit: number,
): AsyncGenerator<Line[], void> {
  if (limit <= 0) return;
  for await (const lines of scanLines(contents, selection)) {
    yield lines.length > limit ? lines.slice(0, limit) : lines;
    if ((limit -= lines.length) <= 0) return;
  }
}

export function toLogLine(line: Line): LogLine {
  const { entry } = line, { source, labels, labelObject } = entry.stream;
  const { timeMs } = entry, id = formatId(entry);
  const plain = { type: "line", id, timeMs, source, labels: labelObject, line: line.text } as const;
  if (line.isPlain) return plain;
  const fields = [...line.labels].filter(([name, value]) => value !== getLabel(labels, name));
  return fields.length === 0 ? plain : { ...plain, fields: Object.fromEntries(fields) };
}
