/**
 * `git merge`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { endMerge, mergeRevisions } from "../verbs/merge.ts";
import type { Cli } from "./cli.ts";
import { MERGE_OPTIONS, MERGE_USAGE, mergeOptions } from "../verbs/merging/merge_options.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";

/** `git merge` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, MERGE_OPTIONS, MERGE_USAGE);
  const action = o.lastOf("abort", "quit", "continue");
  cli.demandWorkTree();
  if (action !== undefined && args.length > 1) {
    throw usageError(`fatal: Cannot combine --${action} with other arguments`, MERGE_USAGE);
  }
  if (action !== undefined) return endMerge(cli, action);
  return mergeRevisions(cli, o.rest, mergeOptions(o));
}
