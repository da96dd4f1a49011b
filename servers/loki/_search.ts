/** Searches, the context of lines, and deletion. */
import { turnIfDue } from "../../_internal/event_loop.ts";
import { positionOfId, scanSome, select, type Selection, toLogLine } from "./_selection.ts";
import { LogsError } from "./errors.ts";
import { Line, runStages } from "./logql/line.ts";
import type {
  ContextOptions,
  LogDeletion,
  LogFilter,
  LogLine,
  LogWarning,
  SearchOptions,
} from "./protocol.ts";
import { encodeChunk, type EncodedChunk } from "./storage/chunk.ts";
import { CHUNK_WORK, type Contents } from "./storage/contents.ts";
import { comparePositions, type Entry, shifted, type Stream } from "./storage/entry.ts";
import { GROUP_BYTES, isSelected, partsOf, readChunk, scanEntries } from "./storage/scan.ts";
import { type Chunk, Segment } from "./storage/segment.ts";
import type { Store } from "./storage/store.ts";

export type SearchResults = AsyncGenerator<(LogLine | LogWarning)[], void>;

/** For one line of a chunk that was read whole, whose text a slice would keep alive. */
function toOwnLine(line: Line): LogLine {
  line.detach();
  return toLogLine(line);
}

function toContextLine(entry: Entry): LogLine {
  return { ...toOwnLine(new Line(entry)), isContext: true };
}

/** Divides lines into one group at least, each of a size that its reader can afford to copy. */
function* inGroups(lines: LogLine[]): Generator<LogLine[]> {
  let start = 0, length = 0;
  for (const [index, { line }] of lines.entries()) {
    if (length >= GROUP_BYTES) {
      yield lines.slice(start, index);
      [start, length] = [index, 0];
    }
    length += line.length;
  }
  yield lines.slice(start);
}

/** Adds the neighbours of each match, as grep does. It has to read every line of the streams. */
async function* withContext(contents: Contents, selection: Selection, options: SearchOptions) {
  const { before = 0, after = 0, newestFirst } = options;
  const [leading, trailing] = newestFirst ? [after, before] : [before, after];
  const streams = new Map<Stream, { recent: Entry[]; owed: number }>();
  let left = options.limit ?? Infinity, owed = 0;
  for await (const entries of scanEntries(contents, { ...selection, needles: [] })) {
    const lines: LogLine[] = [];
    for (const entry of entries) {
      let own = streams.get(entry.stream);
      if (!own) streams.set(entry.stream, own = { recent: [], owed: 0 });
      const match = left > 0 && runStages(selection.stages, entry);
      if (match) {
        lines.push(...own.recent.splice(0).map(toContextLine), toOwnLine(match));
        owed += trailing - own.owed;
        own.owed = trailing;
        left--;
      } else if (own.owed > 0) {
        lines.push(toContextLine(entry));
        own.owed--;
        owed--;
      } else if (own.recent.push(entry) > leading) own.recent.shift();
    }
    // A slice would keep the text of its whole chunk alive, for each stream.
    for (const entry of entries) {
      const { recent } = streams.get(entry.stream)!;
      if (recent[0] && comparePositions(entry, recent[0]) * (newestFirst ? -1 : 1) >= 0) {
        new Line(entry).detach();
      }
    }
    yield* inGroups(lines);
    if (left === 0 && owed === 0) return;
  }
}

/** Checks the options at once, and then yields groups of events that are not empty. */
export function search(contents: Contents, options: SearchOptions): SearchResults {
  const { newestFirst: isBackward = false, limit = Infinity } = options,
    warnings: LogWarning[] = [];
  const warn = (message: string) => void warnings.push({ type: "warning", message });
  let selection = {
    ...select(contents, options),
    isBackward,
    untilSequence: contents.sequence,
    warn,
  };
  if (options.cursor !== undefined) {
    const cursor = positionOfId(options.cursor);
    if (!isBackward && comparePositions(cursor, selection.low) > 0) {
      selection = { ...selection, low: cursor };
    }
    if (isBackward && comparePositions(cursor, selection.high) < 0) {
      selection = { ...selection, high: cursor };
    }
  }
  async function* matches() {
    for await (const lines of scanSome(contents, selection, limit)) yield lines.map(toLogLine);
  }
  return (async function* () {
    const hasContext = options.before || options.after;
    for await (const lines of hasContext ? withContext(contents, selection, options) : matches()) {
      if (warnings.length > 0) yield warnings.splice(0);
      if (lines.length > 0) yield lines;
    }
  })();
}

export async function contextOf(
  contents: Contents,
  id: string,
  options: ContextOptions,
): Promise<LogLine[]> {
  const { before = 10, after = 10 } = options, at = positionOfId(id), all = select(contents, {});
  const take = async (limit: number, changes: Partial<Selection>) => {
    const found: Line[] = [];
    for await (const lines of scanSome(contents, { ...all, ...changes }, limit)) {
      for (const line of lines) line.detach();
      found.push(...lines);
    }
    return found;
  };
  const arrival = { afterSequence: at.sequence - 1, untilSequence: at.sequence };
  const [line] = await take(1, { ...arrival, low: shifted(at, -1), high: shifted(at, 1) });
  if (!line) throw new LogsError("not_found", `there is no line with the ID ${id}`);
  const includes = (stream: Stream) => stream === line.entry.stream;
  const earlier = await take(before, { includes, high: at, isBackward: true });
  const later = await take(after, { includes, low: at });
  const around = (lines: Line[]) => lines.map(({ entry }) => toContextLine(entry));
  return [...around(earlier.reverse()), toLogLine(line), ...around(later)];
}

function hasCondition({ query = "{}", source, pattern, text, from, to }: LogFilter): boolean {
  if ([query, pattern, text].includes("")) return false;
  return query.replace(/\s/g, "") !== "{}" ||
    [source, pattern, text, from, to].some((it) => it !== undefined);
}

/** Writes the affected segments anew, so that the lines are gone from the disk when it resolves. */
export async function deleteLines(store: Store, filter: LogFilter): Promise<LogDeletion> {
  const { contents } = store, warnings = new Set(contents.unreadable);
  if (!hasCondition(filter)) {
    throw new LogsError(
      "bad_data",
      'a deletion needs a condition, and no empty one; "*" as the source takes all',
    );
  }
  const warn = (message: string) => void warnings.add(message);
  const selection = { ...select(contents, filter), untilSequence: contents.sequence, warn };
  let lines = 0;
  const isDoomed = (entry: Entry) =>
    isSelected(entry, selection) && runStages(selection.stages, entry) !== undefined;
  const deleteIn = async (segment: Segment, chunks: readonly Chunk[]) => {
    const changes = new Map<Chunk, EncodedChunk | undefined>();
    let deleted = 0;
    for (const chunk of chunks) {
      await turnIfDue(CHUNK_WORK);
      filter.signal?.throwIfAborted();
      contents.checkOpen();
      if (segment.isGone || !readChunk(contents, segment, chunk, selection).some(isDoomed)) {
        continue;
      }
      const kept = segment.readEntries(chunk, true).filter((entry) => !isDoomed(entry));
      changes.set(chunk, kept.length > 0 ? encodeChunk(kept, contents.settings.codec) : undefined);
      deleted += chunk.lines - kept.length;
    }
    await contents.rewrite(segment, changes);
    lines += deleted;
  };
  /** Returns the error of a full disk, after it has done all that needs no space. */
  const round = async () => {
    let full: LogsError | undefined;
    const noteFull = (error: unknown) => {
      if (!(error instanceof LogsError && error.code === "full")) throw error;
      full = error;
    };
    await store.flush().catch(noteFull);
    for (const [owner, parts] of Map.groupBy(partsOf(contents, selection), ({ owner }) => owner)) {
      if (owner instanceof Segment) {
        await deleteIn(owner, parts.map(({ of }) => of as Chunk)).catch(noteFull);
      }
    }
    return full;
  };
  const full = await store.rewrite(async () => await round() && await round());
  if (full) {
    throw new LogsError(
      "full",
      `The disk is too full to finish the deletion; ${lines} lines are deleted`,
      { cause: full },
    );
  }
  return { lines, ...warnings.size > 0 && { warnings: [...warnings] } };
}
