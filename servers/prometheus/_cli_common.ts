/** The parts that the commands of `cli.ts` share. */
import { join } from "@std/path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { TimeSeriesError } from "../series/internal.ts";
import { TimeSeries } from "./time_series.ts";

/** The surroundings of a command. */
export interface CommandContext {
  /** Writes a line to standard output. */
  print(line: string): void;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Stops the command. */
  readonly signal: AbortSignal;
  /** Set by a running server: reads its configuration again. */
  reload?: () => unknown;
}

function holdsDatabase(folder: string): boolean {
  try {
    return [...Deno.readDirSync(folder)].some(({ name }) =>
      name === "wal" || (/^\w{26}$/.test(name) && Deno.statSync(join(folder, name)).isDirectory)
    );
  } catch (error) {
    if (/^(?:NotFound|NotADirectory)$/.test((error as Error).name)) return false;
    throw error;
  }
}

/** @param advice The way to do without the folder, for when a server has it open. */
export async function openStorage(
  folder: string | undefined,
  { mayCreate = false, advice }: { mayCreate?: boolean; advice: string },
): Promise<TimeSeries> {
  if (folder === undefined) throw new UsageError("--data is missing.");
  if (!mayCreate && !holdsDatabase(folder)) {
    throw new Error(`Cannot open ${folder}: it holds no time-series database; check --data`);
  }
  try {
    return await TimeSeries.open(folder);
  } catch (error) {
    if (!(error instanceof TimeSeriesError && error.code === "locked")) throw error;
    throw new Error(`${error.message}; ${advice}`);
  }
}
