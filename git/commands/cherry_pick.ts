/**
 * `git cherry-pick`: applies the changes of existing commits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { pickCommits } from "./_pick_options.ts";

/** `git cherry-pick` */
export function run(cli: Cli, args: ByteString[]): number {
  return pickCommits(cli, args, "cherry-pick");
}
