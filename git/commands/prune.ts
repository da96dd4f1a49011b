/**
 * `git prune`: removes unreachable objects.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { runPaced } from "../history/steps.ts";
import { prune } from "../verbs/packing/prune.ts";

const OPTIONS: OptionSpecs = [
  { names: ["n", "dry-run"] },
  { names: ["exclude-promisor-objects"], unread: "refused" },
  { names: ["expire"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["v", "verbose"] },
];

/** `git prune`: removes loose objects that nothing leads to. */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, OPTIONS, "git prune [options] [--] [COMMIT_TO_KEEP...]");
  await runPaced(
    prune(cli, {
      keep: o.rest,
      expire: o.text("expire"),
      dryRun: o.flag("dry-run"),
      verbose: o.flag("verbose"),
    }),
    undefined,
  );
  return 0;
}
