/** The parts that the commands of `cli.ts` share. */
import { formatTextLog, type Log } from "../../_internal/log.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { SearchError } from "./errors.ts";
import type { SearchIndexOptions } from "./options.ts";
import { SearchIndex } from "./search_index.ts";
import { isIndexFolder } from "./storage/folder.ts";

/** The surroundings of a command. */
export interface CommandContext {
  /** Writes a line to standard output. */
  print(line: string): void;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Replaces the line of progress on a terminal. */
  progress?(text: string): void;
  /** Stops the command. */
  readonly signal: AbortSignal;
}

export const DEFAULT_FOLDER = "search-index";
export const INDEX_OPTION = {
  "--index <folder>": `The folder of the index. [default: ${DEFAULT_FOLDER}]`,
} as const;

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

export function readText(path: string): string {
  return decodeText(Deno.readFileSync(path), path);
}

export function errorLog(context: CommandContext): Log {
  return (entry) => context.error(formatTextLog(entry));
}

export function explainLock(error: unknown): never {
  if (!(error instanceof SearchError && error.code === "locked")) throw error;
  throw new Error(`${error.message}; if that is a server, use its HTTP API`);
}

export function openIndex(folder: string, options: SearchIndexOptions): Promise<SearchIndex> {
  return SearchIndex.open(folder, options).catch(explainLock);
}

/** Returns the folder of an index that must exist already. */
export function existing(folder = DEFAULT_FOLDER): string {
  if (holdsIndex(folder)) return folder;
  throw new Error(`Cannot open ${folder}: it holds no search index; name the folder with --index`);
}

function holdsIndex(folder: string): boolean {
  try {
    return isIndexFolder([...Deno.readDirSync(folder)].map(({ name }) => name));
  } catch (error) {
    if (/^(?:NotFound|NotADirectory)$/.test((error as Error).name)) return false;
    throw error;
  }
}
