// The functions that read the server's files (PostgreSQL 15, table 9.99). Like COPY, they reach only
// the engine's readable folders.
import { readdirSync, statSync } from "node:fs";
import { AllowedFile, allowedPath } from "../external/allowed_file.ts";
import { type Library, VOLATILE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { decodeUtf8 } from "../types/binary.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import type { Exact } from "../types/exact.ts";
import { SqlRow, type Value } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";

/** The SQLSTATE and the words for an error of the operating system. */
const FAILURES: Record<string, [code: string, reason: string]> = {
  ENOENT: ["58P01", "No such file or directory"],
  ENOTDIR: ["42809", "Not a directory"],
  EACCES: ["42501", "Permission denied"],
};

/** Runs `work` on the real path of a name. A missing file gives `undefined` if that is allowed. */
function withPath<T>(
  backend: SystemContext,
  { name, action, missingOk }: { name: string; action: string; missingOk: boolean },
  work: (path: string) => T,
): T | undefined {
  backend.names.rights.requirePredefined("pg_read_server_files", "read the server's files");
  try {
    return work(allowedPath(backend, name));
  } catch (error) {
    const { code: cause } = error as { code?: string };
    if (error instanceof SqlError || cause === undefined) throw error;
    if (missingOk && cause === "ENOENT") return undefined;
    const [code, reason] = FAILURES[cause] ?? ["58030", cause];
    throw new SqlError(code, `could not ${action}: ${reason}`);
  }
}

/** Reads a part of a file. A negative offset counts from the end. */
export function readServerFile(
  backend: SystemContext,
  name: string,
  offset: Exact = 0,
  length: Exact = Infinity,
  missingOk = false,
): Uint8Array | undefined {
  if (length < 0) throw new SqlError("22023", "requested length cannot be negative");

  return withPath(
    backend,
    { name, missingOk, action: `open file "${name}" for reading` },
    (path) => {
      if (statSync(path).isDirectory()) {
        throw new SqlError("42809", `could not read file "${name}": Is a directory`);
      }
      const file = new AllowedFile(backend, name);
      const start = Number(offset) + (offset < 0 ? file.size : 0);
      if (start < 0) {
        throw new SqlError(
          "XX000",
          `could not seek in file "${name}": Invalid argument`,
        );
      }
      return file.read(start, Number(length));
    },
  );
}

function readText(...args: Parameters<typeof readServerFile>): string | undefined {
  const bytes = readServerFile(...args);
  return bytes && decodeUtf8(bytes);
}

/** The columns of `pg_stat_file()`. Its times are whole seconds. */
function statusOf(path: string): Value[] {
  const stats = statSync(path);
  const times = [stats.atimeMs, stats.mtimeMs, stats.ctimeMs]
    .map((timeMs) => Math.floor(timeMs / 1000) * 1e6 + UNIX_EPOCH);
  return [stats.size, ...times, null, stats.isDirectory()];
}

export function addFileFunctions(library: Library): void {
  const readers = [["pg_read_file", "text", readText], [
    "pg_read_binary_file",
    "bytea",
    readServerFile,
  ]] as const;
  for (const [name, result, read] of readers) {
    definer(library, VOLATILE)(`${name}(text [, int8, int8 [, bool]) -> ${result}`, read);
    definer(library.since(16), VOLATILE)(
      `${name}(text, bool) -> ${result}`,
      (backend, file, missingOk) => read(backend, file, 0, Infinity, missingOk),
    );
  }

  library.generic(
    "pg_stat_file(filename text [, missing_ok bool]) -> (size int8, access timestamptz, " +
      "modification timestamptz, change timestamptz, creation timestamptz, isdir bool)",
    ({ context, result }) => (name, missingOk = false) => {
      const request = { name, missingOk, action: `stat file "${name}"` };
      const values = withPath(context as SystemContext, request, statusOf);
      return values ? new SqlRow(result.fields!, values) : null;
    },
    VOLATILE,
  );
  library.set(
    "pg_ls_dir(text [, bool, bool]) -> text",
    ({ context }) => (name, missingOk = false, withDots = false) => {
      const request = { name, missingOk, action: `open directory "${name}"` };
      const list = (path: string) => [...withDots ? [".", ".."] : [], ...readdirSync(path)];
      return withPath(context as SystemContext, request, list) ?? [];
    },
    VOLATILE,
  );
}
