/** The machine's processes, as `ps` lists them. */

/** A line of `ps`. */
export interface ProcessEntry {
  pid: number;
  parent: number;
  /** When it started, as text. It tells the process from a later one with the same id. */
  start: string;
  isPaused: boolean;
  program: string;
}

const COLUMNS = ["pid", "ppid", "stat", "lstart", "comm"];
/** As in `Mon Jan  4 19:27:49 2027`. */
const START_WORDS = 5;

/**
 * Lists the processes of the machine, without those that have ended and await their parent.
 *
 * @throws {Error} If `ps` is missing or fails.
 */
export async function listProcesses(): Promise<ProcessEntry[]> {
  const args = ["-A", ...COLUMNS.flatMap((column) => ["-o", `${column}=`])];
  const env = { LC_ALL: "C" };
  const ps = new Deno.Command("ps", { args, env, stdin: "null", stdout: "piped" }).spawn();
  const { success, stdout } = await ps.output();
  if (!success) throw new Error("Cannot list the processes: ps has failed");

  return new TextDecoder().decode(stdout).trim().split("\n").flatMap((line) => {
    const [pid, parent, state = "", ...words] = line.trim().split(/ +/);
    if (Number(pid) === ps.pid || state.startsWith("Z")) return [];
    return {
      pid: Number(pid),
      parent: Number(parent),
      start: words.slice(0, START_WORDS).join(" "),
      isPaused: state.startsWith("T"),
      program: words[START_WORDS] ?? "",
    };
  });
}

export function descendantsOf(root: number, processes: readonly ProcessEntry[]): ProcessEntry[] {
  const children = Map.groupBy(processes, ({ parent }) => parent);
  const found = [...children.get(root) ?? []];
  for (const { pid } of found) found.push(...children.get(pid) ?? []);
  return found;
}
