/**
 * Writes a search to a file. Until it is complete, the lines go to `FILE.partial`, and `FILE.resume`
 * says how far that is good. A gzip file may consist of several members, so each piece is one.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { dirname, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { lockFile } from "../../_internal/disk/lock_file.ts";
import { openPrivateFile } from "../../_internal/disk/private_files.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { formatAs } from "./_output.ts";
import { LogsError } from "./errors.ts";
import { parseTime } from "./parse_time.ts";
import type { LogFilter, LogFormat, LogLine, LogWarning, SearchOptions } from "./protocol.ts";

/** The options of an export. */
export interface ExportOptions extends LogFilter {
  /** The form of the lines. Default: `"text"`. */
  format?: LogFormat | undefined;
  /** Reads and writes times in this machine's zone. Default: false, for UTC. */
  local?: boolean | undefined;
  /** Hears of each piece that is on disk. */
  onProgress?: ((progress: ExportResult) => void) | undefined;
}

/** The state of an export. */
export interface ExportResult {
  /** The lines in the file, with those of an earlier try. */
  readonly lines: number;
  /** The size of the file. */
  readonly sizeBytes: number;
  /** The lines that an earlier try had written. */
  readonly resumedLines: number;
  /** The reasons why lines are missing, if any are. */
  readonly warnings: readonly string[];
}

interface State {
  readonly version: 1;
  /** The server and the options. Another export to the same file starts again. */
  readonly request: string;
  /** The times as they were at the first try, which matters for `1h ago`. */
  readonly from: number | undefined;
  readonly to: number | undefined;
  cursor?: string | undefined;
  lines: number;
  sizeBytes: number;
  warnings: string[];
}

const PIECE_BYTES = 4 * 2 ** 20;

function savedState(path: string, request: string): State | undefined {
  try {
    const state: State = JSON.parse(fs.readFileSync(`${path}.resume`, "utf8"));
    const isUsable = state.version === 1 && state.request === request;
    return isUsable && fs.statSync(`${path}.partial`).size >= state.sizeBytes ? state : undefined;
  } catch (error) {
    throwIfDenial(error);
    return undefined;
  }
}

function save(path: string, state: State): void {
  const fd = openPrivateFile(`${path}.resume.tmp`, "w");
  try {
    fs.writeFileSync(fd, JSON.stringify(state));
  } finally {
    fs.closeSync(fd);
  }
  fs.renameSync(`${path}.resume.tmp`, `${path}.resume`);
}

type Search = (options: SearchOptions) => AsyncIterable<(LogLine | LogWarning)[]>;

async function write(
  search: Search,
  server: string,
  path: string,
  options: ExportOptions,
): Promise<ExportResult> {
  const { format = "text", local, onProgress, ...filter } = options, style = { local };
  const request = JSON.stringify([
    server,
    format,
    local,
    Object.entries({ ...filter, signal: undefined }).sort(),
  ]);
  const [from, to] = [filter.from, filter.to].map((it) =>
    it === undefined ? it : parseTime(it, style)
  );
  const state = savedState(path, request) ??
    { version: 1, request, from, to, lines: 0, sizeBytes: 0, warnings: [] };
  const resumedLines = state.lines, isGzip = /\.gz$/i.test(path);
  const result = () => ({
    lines: state.lines,
    sizeBytes: state.sizeBytes,
    resumedLines,
    warnings: [...state.warnings],
  });
  if (resumedLines === 0) fs.rmSync(`${path}.resume`, { force: true });
  const fd = openPrivateFile(`${path}.partial`, "a");
  let text = "", lines = 0, cursor = state.cursor;
  const commit = async () => {
    const bytes = isGzip ? gzipSync(text) : Buffer.from(text);
    fs.writeFileSync(fd, bytes);
    fs.fdatasyncSync(fd);
    Object.assign(state, {
      cursor,
      lines: state.lines + lines,
      sizeBytes: state.sizeBytes + bytes.length,
    });
    [text, lines] = ["", 0];
    save(path, state);
    await onProgress?.(result());
  };
  try {
    fs.truncateSync(`${path}.partial`, state.sizeBytes);
    for await (const events of search({ ...filter, from: state.from, to: state.to, cursor })) {
      for (const event of events) {
        if (event.type === "line") {
          [text, cursor] = [`${text}${formatAs(format, event, style)}\n`, event.id];
        } else if (!state.warnings.includes(event.message)) state.warnings.push(event.message);
        if (event.type === "line") lines++;
      }
      if (text.length >= PIECE_BYTES) await commit();
    }
    if (lines > 0 || state.lines === 0) await commit();
  } catch (error) {
    if (state.lines === 0) fs.rmSync(`${path}.partial`, { force: true });
    throw error;
  } finally {
    fs.closeSync(fd);
  }
  fs.renameSync(`${path}.partial`, path);
  fs.rmSync(`${path}.resume`);
  return result();
}

export async function exportTo(
  search: Search,
  server: string,
  given: string,
  options: ExportOptions,
): Promise<ExportResult> {
  const path = resolve(given), refusal = (reason: string) => `Cannot export to ${given}: ${reason}`;
  if (fs.existsSync(path) && !fs.lstatSync(path).isFile()) {
    throw new LogsError("bad_data", refusal("it is not a regular file"));
  }
  if (!fs.existsSync(dirname(path))) {
    throw new LogsError("not_found", refusal("its folder does not exist"));
  }
  const lock = lockFile(`${path}.lock`);
  if (typeof lock === "number") {
    throw new LogsError("locked", refusal("another export is writing it"));
  }
  try {
    return await write(search, server, path, options);
  } finally {
    lock.release();
    fs.rmSync(`${path}.lock`, { force: true });
  }
}
