/**
 * `rm`: files out of the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { remove, type RemoveOptions } from "../verbs/remove.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { pathArguments } from "./_pathspec_file.ts";

const OPTIONS: OptionSpecs = [
  { names: ["cached"] },
  { names: ["n", "dry-run"] },
  { names: ["f", "force"] },
  { names: ["ignore-unmatch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["r"] },
  { names: ["sparse"] },
];

/** `git rm` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git rm [options] [--] PATH...",
  );
  return remove(cli, pathArguments(cli, o), removeOptions(o));
}

function removeOptions(o: Options): RemoveOptions {
  return {
    cached: o.toggle("cached"),
    dryRun: o.toggle("dry-run"),
    force: o.toggle("force"),
    ignoreUnmatch: o.toggle("ignore-unmatch"),
    quiet: o.toggle("quiet"),
    recursive: o.toggle("r"),
    sparse: o.toggle("sparse"),
  };
}
