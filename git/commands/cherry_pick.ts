/**
 * `git cherry-pick`: copies commits onto the current branch.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { runPickCommand } from "./_pick_options.ts";

/** `git cherry-pick` */
export function run(cli: Cli, args: ByteString[]): number {
  return runPickCommand(cli, args, "cherry-pick");
}
