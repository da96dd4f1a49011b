/** Nodes as processes of their own. */
import { fromFileUrl } from "@std/path";

const pathOf = (relative: string) => fromFileUrl(new URL(relative, import.meta.url));
const isFromJsr = !import.meta.resolve("@std/path").startsWith("file:");

/** The arguments with which Deno runs a script, with `@std` from where this process has it. */
export const RUN_SCRIPT: readonly string[] = [
  ...["run", "-A", "--no-check", "--no-lock", `--config=${pathOf("../../deno.json")}`],
  ...(isFromJsr ? [] : [`--import-map=${pathOf("../../import_map.json")}`]),
];

/** The command line of `raft`. */
export const RAFT_COMMAND: readonly string[] = [
  Deno.execPath(),
  ...RUN_SCRIPT,
  pathOf("../../servers/etcd/raft_cli.ts"),
];

export function spawn([program, ...args]: readonly string[]): Deno.ChildProcess {
  return new Deno.Command(program!, { args, stdout: "null", stderr: "null" }).spawn();
}

export const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));
