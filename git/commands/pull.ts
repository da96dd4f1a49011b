/**
 * `git pull`: a fetch, then a merge or a rebase.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { anonymousUrl } from "../transport/remote.ts";
import { pull } from "../verbs/pull.ts";
import type { Cli } from "./cli.ts";
import { mergeOptions } from "../verbs/merging/merge_options.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { fetchOptions } from "./fetch.ts";

const OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["allow-unrelated-histories"] },
  { names: ["a", "append"] },
  { names: ["autostash"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["commit"] },
  { names: ["deepen"], kind: "value" },
  { names: ["depth"], kind: "value" },
  { names: ["dry-run"] },
  { names: ["e", "edit"] },
  { names: ["ff"] },
  { names: ["ff-only"] },
  { names: ["f", "force"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["4", "ipv4"], unread: "harmless" },
  { names: ["6", "ipv6"], unread: "harmless" },
  { names: ["j", "jobs"], kind: "value", unread: "harmless" },
  { names: ["k", "keep"] },
  { names: ["log"], kind: "optional" },
  { names: ["n"] },
  { names: ["negotiation-tip"], kind: "list" },
  { names: ["no-verify"] },
  { names: ["progress"] },
  { names: ["p", "prune"] },
  { names: ["q", "quiet"] },
  { names: ["r", "rebase"], kind: "optional" },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["refmap"], kind: "list" },
  { names: ["o", "server-option"], kind: "list" },
  { names: ["set-upstream"] },
  { names: ["shallow-exclude"], kind: "list" },
  { names: ["shallow-since"], kind: "value" },
  { names: ["show-forced-updates"] },
  { names: ["signoff"] },
  { names: ["squash"] },
  { names: ["stat"] },
  { names: ["s", "strategy"], kind: "list" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["summary"] },
  { names: ["t", "tags"] },
  { names: ["unshallow"] },
  { names: ["update-shallow"] },
  { names: ["upload-pack"], kind: "value" },
  { names: ["v", "verbose"], kind: "count" },
  { names: ["verify-signatures"] },
];

/** `git pull` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git pull [options] [REMOTE [REFSPEC...]]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  return await pull(cli, o.rest, {
    rebase: o.optional("rebase"),
    fetch: fetchOptions(o),
    merge: mergeOptions(o),
    action: ["pull", ...args.map(anonymousUrl)].join(" "),
  });
}
