/**
 * `git send-pack`: pushes to a URL.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./_cli.ts";
import { usageError } from "./_options.ts";

/** `git send-pack`: push without tracking refs or hooks of ours. */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const { run: pushCommand } = await import("./push.ts");
  const known = args.filter((word) =>
    word !== "--stdin" && word !== "--stateless-rpc" && word !== "--helper-status"
  );
  if (args.includes("--stdin")) {
    for (const line of cli.stdinLines()) if (line !== "") known.push(line);
  }
  const plain = known.filter((word) => !word.startsWith("-"));
  if (plain.length === 0) {
    throw usageError(
      "",
      "git send-pack [--mirror] [--dry-run] [--force]\n              [--receive-pack=<git-receive-pack>]\n              [--verbose] [--thin] [--atomic]\n              [--[no-]signed | --signed=(true|false|if-asked)]\n              [<host>:]<directory> (--all | <ref>...)",
    );
  }
  if (plain.length === 1 && !known.includes("--all") && !known.includes("--mirror")) {
    known.push(":");
  }
  return await pushCommand(cli, ["--no-verify", ...known]);
}
