/**
 * `git fetch`.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import { anonymousUrl } from "../transport/remote.ts";
import { type FetchOptions, fetchRefs } from "../verbs/fetch.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const USAGE = "git fetch [options] [REMOTE [REFSPEC...]]\n" +
  "       git fetch [options] (GROUP | --all | --multiple REMOTE...)";

const OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["a", "append"] },
  { names: ["atomic"] },
  { names: ["auto-gc"] },
  { names: ["auto-maintenance"] },
  { names: ["deepen"], kind: "value" },
  { names: ["depth"], kind: "value" },
  { names: ["dry-run"] },
  { names: ["filter"], kind: "value" },
  { names: ["f", "force"] },
  { names: ["4", "ipv4"], unread: "harmless" },
  { names: ["6", "ipv6"], unread: "harmless" },
  { names: ["j", "jobs"], kind: "value", unread: "harmless" },
  { names: ["k", "keep"] },
  { names: ["m", "multiple"] },
  { names: ["n"] },
  { names: ["negotiate-only"] },
  { names: ["negotiation-tip"], kind: "list" },
  { names: ["porcelain"], unread: "refused" },
  { names: ["prefetch"] },
  { names: ["progress"] },
  { names: ["p", "prune"] },
  { names: ["P", "prune-tags"] },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["recurse-submodules-default"], kind: "value" },
  { names: ["refetch"] },
  { names: ["refmap"], kind: "list" },
  { names: ["o", "server-option"], kind: "list" },
  { names: ["set-upstream"] },
  { names: ["shallow-exclude"], kind: "list" },
  { names: ["shallow-since"], kind: "value" },
  { names: ["show-forced-updates"] },
  { names: ["stdin"] },
  { names: ["submodule-prefix"], kind: "value" },
  { names: ["t", "tags"] },
  { names: ["unshallow"] },
  { names: ["u", "update-head-ok"] },
  { names: ["update-shallow"] },
  { names: ["upload-pack"], kind: "value" },
  { names: ["v", "verbose"], kind: "count" },
  { names: ["write-commit-graph"] },
  { names: ["write-fetch-head"] },
];

/** `git fetch` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const lines = o.flag("stdin") ? [...cli.stdinLines()].map(trimSpace).filter(Boolean) : [];
  const action = ["fetch", ...args.map(anonymousUrl)].join(" ");
  return await fetchRefs(cli, o.rest.concat(lines), {
    ...fetchOptions(o),
    ...o.flag("n") && { tags: false },
    action,
  });
}

/** The options that `fetch` and `pull` share. */
export function fetchOptions(o: Options): FetchOptions {
  return {
    all: o.toggle("all"),
    append: o.toggle("append"),
    atomic: o.toggle("atomic"),
    deepen: o.text("deepen"),
    depth: o.text("depth"),
    dryRun: o.toggle("dry-run"),
    force: o.toggle("force"),
    keep: o.toggle("keep"),
    multiple: o.toggle("multiple"),
    negotiateOnly: o.toggle("negotiate-only"),
    negotiationTip: o.list("negotiation-tip"),
    prefetch: o.toggle("prefetch"),
    progress: o.toggle("progress"),
    prune: o.toggle("prune"),
    pruneTags: o.toggle("prune-tags"),
    quiet: o.toggle("quiet"),
    refetch: o.toggle("refetch"),
    refmap: o.list("refmap"),
    serverOption: o.list("server-option"),
    setUpstream: o.toggle("set-upstream"),
    shallowExclude: o.list("shallow-exclude"),
    shallowSince: o.text("shallow-since"),
    showForcedUpdates: o.toggle("show-forced-updates"),
    tags: o.toggle("tags"),
    unshallow: o.toggle("unshallow"),
    updateHeadOk: o.toggle("update-head-ok"),
    updateShallow: o.toggle("update-shallow"),
    uploadPack: o.text("upload-pack"),
    verbose: o.count("verbose"),
    writeCommitGraph: o.toggle("write-commit-graph"),
    writeFetchHead: o.toggle("write-fetch-head"),
    filter: o.negated("filter") ? false : o.text("filter"),
    recurseSubmodules: o.optional("recurse-submodules"),
    recurseSubmodulesDefault: o.text("recurse-submodules-default"),
    submodulePrefix: o.text("submodule-prefix"),
    autoMaintenance: o.toggle("auto-maintenance") ?? o.toggle("auto-gc"),
  };
}
