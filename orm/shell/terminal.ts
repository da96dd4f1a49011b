/** Feeds a SQL shell from a terminal, or from standard input. */
import process from "node:process";
import { createInterface } from "node:readline";
import { join } from "@std/path";
import { homeFolder, isWindows } from "../../_internal/platform.ts";
import { inputLines } from "./input_lines.ts";
import { TypeAhead } from "./type_ahead.ts";

export const HISTORY_HELP = "The shell keeps what was typed in ~/.groundwork_sql_history.";
const HISTORY_LINES = 1_000;

/** Where the shell keeps what was typed; undefined where there is no home folder. */
function historyFile(): string | undefined {
  const home = homeFolder();
  return home === undefined ? undefined : join(home, ".groundwork_sql_history");
}

function readHistory(file: string | undefined): string[] {
  try {
    return file === undefined ? [] : Deno.readTextFileSync(file).trimEnd().split("\n").reverse();
  } catch {
    // A first run, or a folder that is not to be read: then there is none.
    return [];
  }
}

interface Reply {
  output: string;
  failed: number;
  left: boolean;
}

/** The ORM's `Shell`, or the shell of the PostgreSQL server. */
interface Conversation {
  /** Whether a statement is incomplete. */
  readonly pending: boolean;
  /** Runs what is left at the end of the input. */
  finish(): Promise<Reply>;
  /** Discards an incomplete statement. */
  forget(): void;
  /** `ahead` is the input that has arrived after `text`. */
  feed(text: string, ahead?: string): Promise<Reply>;
  /** Cancels the statement that is running. */
  cancel?(): void;
  /** Decodes input if the session has chosen an encoding other than UTF-8. */
  decode?(lines: Uint8Array): string | undefined;
}

/** The shell at a terminal, with history and editing. */
export async function talk(
  session: Conversation,
  prompt: string,
  continuation: string,
): Promise<number> {
  const file = historyFile();
  using input = new TypeAhead(process.stdin, () => session.cancel?.());
  const lines = createInterface({
    input,
    output: process.stdout,
    terminal: true,
    history: readHistory(file),
    historySize: HISTORY_LINES,
    removeHistoryDuplicates: true,
  });
  let history: string[] = [];
  lines.on("history", (now: string[]) => history = [...now]);
  lines.on("line", () => input.hold());
  const ask = () => {
    lines.setPrompt(session.pending ? continuation : prompt);
    lines.prompt();
  };
  lines.on("SIGINT", () => {
    session.forget();
    // Takes away what stands before and after the cursor.
    lines.write(null, { ctrl: true, name: "u" });
    lines.write(null, { ctrl: true, name: "k" });
    console.log("^C");
    ask();
  });
  try {
    ask();
    for await (const line of lines) {
      const { output, left } = await session.feed(`${line}\n`, input.waiting);
      if (output !== "") console.log(output.trimEnd());
      if (left) break;
      ask();
      input.release();
    }
    return 0;
  } finally {
    lines.close();
    if (file !== undefined && history.length > 0) {
      // What was typed may hold secrets.
      const kept = history.slice(0, HISTORY_LINES).reverse().join("\n");
      Deno.writeTextFileSync(file, `${kept}\n`, { mode: 0o600 });
      if (!isWindows()) Deno.chmodSync(file, 0o600);
    }
  }
}

/** Runs the statements of standard input, and returns the exit code. */
export async function runInput(session: Conversation): Promise<number> {
  let failed = 0;
  const print = (result: { output: string; failed: number }) => {
    if (result.output !== "") console.log(result.output.trimEnd());
    failed += result.failed;
  };
  const bytes = Deno.stdin.readable;
  for await (const [lines, ahead] of inputLines(bytes, (raw) => session.decode?.(raw))) {
    const result = await session.feed(lines, ahead);
    print(result);
    if (result.left) return failed === 0 ? 0 : 1;
  }
  print(await session.finish());
  return failed === 0 ? 0 : 1;
}
