/**
 * `init`: a new repository, or an old one set up again.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { init, type InitRequest } from "../verbs/init.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["bare"] },
  { names: ["b", "initial-branch"], kind: "value" },
  { names: ["object-format"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["ref-format"], kind: "value" },
  { names: ["separate-git-dir"], kind: "value" },
  { names: ["shared"], kind: "optional" },
  { names: ["template"], kind: "value" },
];

/** `git init` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git init [options] [FOLDER]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  if (o.rest.length > 1) throw usageError("", usage);
  return init(cli, o.rest[0], initRequest(o));
}

function initRequest(o: Options): InitRequest {
  return {
    bare: o.toggle("bare"),
    initialBranch: o.text("initial-branch"),
    objectFormat: o.text("object-format"),
    quiet: o.toggle("quiet"),
    refFormat: o.text("ref-format"),
    separateGitDir: o.text("separate-git-dir"),
    shared: o.optional("shared"),
    template: o.negated("template") ? "" : o.text("template"),
  };
}
