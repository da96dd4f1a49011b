/**
 * `git cherry-pick`: applies the changes of existing commits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./_context.ts";
import { pickCommits } from "./_picker.ts";

/** `git cherry-pick` */
export function run(cli: Cli, args: ByteString[]): number {
  return pickCommits(cli, args, "cherry-pick");
}
