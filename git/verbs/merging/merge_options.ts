/**
 * The options of `git merge`, which `git pull` and the setting `branch.<name>.mergeOptions` take too.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { splitWords } from "../../system/program.ts";
import type { Context } from "../context.ts";
import type { MergeRevisionsOptions } from "../merge.ts";
import { type Options, type OptionSpecs, parseOptions } from "../option_parser.ts";

/** The usage of `git merge`. */
export const MERGE_USAGE =
  "git merge [options] [COMMIT...]\n       git merge (--continue | --abort | --quit)";
/** Its options. */
export const MERGE_OPTIONS: OptionSpecs = [
  { names: ["abort"], negatable: false },
  { names: ["allow-unrelated-histories"] },
  { names: ["autostash"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["commit"] },
  { names: ["continue"], negatable: false },
  { names: ["e", "edit"] },
  { names: ["ff"] },
  { names: ["ff-only"], negatable: false },
  { names: ["F", "file"], kind: "value" },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["into-name"], kind: "value" },
  { names: ["log"], kind: "optional" },
  { names: ["m", "fetched-message", "message"], kind: "list" },
  { names: ["n"] },
  { names: ["no-verify"] },
  { names: ["overwrite-ignore"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["q", "quiet"] },
  { names: ["quit"], negatable: false },
  { names: ["rerere-autoupdate"] },
  { names: ["signoff"] },
  { names: ["squash"] },
  { names: ["stat"] },
  { names: ["s", "strategy"], kind: "list" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["summary"] },
  { names: ["v", "verbose"], kind: "count", unread: "harmless" },
  { names: ["verify-signatures"] },
];

/** The options that `merge` and `pull` share. */
export function mergeOptions(o: Options): MergeRevisionsOptions {
  const stat = o.order.findLast(([key]) => key === "stat" || key === "summary" || key === "n");
  const ff = o.order.findLast(([key]) => key === "ff" || key === "ff-only");
  return {
    allowUnrelatedHistories: o.toggle("allow-unrelated-histories"),
    autostash: o.toggle("autostash"),
    cleanup: o.text("cleanup"),
    commit: o.toggle("commit"),
    edit: o.toggle("edit"),
    file: o.text("file"),
    gpgSign: o.optional("gpg-sign"),
    intoName: o.text("into-name"),
    log: o.optional("log"),
    message: o.list("message"),
    noVerify: o.toggle("no-verify"),
    overwriteIgnore: o.toggle("overwrite-ignore"),
    quiet: o.toggle("quiet"),
    rerereAutoupdate: o.toggle("rerere-autoupdate"),
    signoff: o.toggle("signoff"),
    squash: o.toggle("squash"),
    strategy: o.list("strategy"),
    strategyOption: o.list("strategy-option"),
    verifySignatures: o.toggle("verify-signatures"),
    stat: stat && (stat[0] === "n") !== (stat[1] !== false),
    fastForward: ff && (ff[0] === "ff-only" ? "only" : ff[1] ? "preferred" : "never"),
  };
}

/** The options in the text of a setting. */
export function parseMergeOptions(context: Context, text: ByteString): MergeRevisionsOptions {
  return mergeOptions(parseOptions(context, splitWords(text), MERGE_OPTIONS, MERGE_USAGE));
}
