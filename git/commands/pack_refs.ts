/**
 * `pack-refs`: loose references into one file.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git pack-refs` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["all"] }, { names: ["prune"] }],
    "git pack-refs [options]",
  );
  cli.repo.refs.pack({ all: o.flag("all"), prune: !o.negated("prune") });
  return 0;
}
