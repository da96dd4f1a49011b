/**
 * `git prune-packed`: removes loose objects that are also packed.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";
import { runSteps } from "../history/steps.ts";
import { prunePacked } from "../verbs/packing/prune.ts";

/** `git prune-packed` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["n", "dry-run"] }, { names: ["q", "quiet"], unread: "harmless" }],
    "git prune-packed [options]",
  );
  runSteps(prunePacked(cli, { dryRun: o.flag("dry-run") }));
  return 0;
}
