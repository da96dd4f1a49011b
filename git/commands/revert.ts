/**
 * `git revert`: undoes the changes of existing commits.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { runPickCommand } from "./_pick_options.ts";

/** `git revert` */
export function run(cli: Cli, args: ByteString[]): number {
  return runPickCommand(cli, args, "revert");
}
