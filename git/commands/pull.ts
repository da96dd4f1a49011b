/**
 * `git pull`: a fetch, then a merge or a rebase.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { anonymousUrl } from "../transport/remote.ts";
import { pull } from "../verbs/pull.ts";
import type { Cli } from "./cli.ts";
import { mergeOptions } from "./merge_options.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { fetchOptions } from "./fetch.ts";

const OPTIONS: OptionSpecs = [
  { names: ["v", "verbose"], kind: "count" },
  { names: ["q", "quiet"] },
  { names: ["progress"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["r", "rebase"], kind: "optional" },
  { names: ["n"] },
  { names: ["stat"] },
  { names: ["summary"] },
  { names: ["log"], kind: "optional" },
  { names: ["signoff"] },
  { names: ["squash"] },
  { names: ["commit"] },
  { names: ["e", "edit"] },
  { names: ["cleanup"], kind: "value" },
  { names: ["ff"] },
  { names: ["ff-only"] },
  { names: ["no-verify"] },
  { names: ["verify-signatures"] },
  { names: ["autostash"] },
  { names: ["s", "strategy"], kind: "list" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["allow-unrelated-histories"] },
  { names: ["all"] },
  { names: ["a", "append"] },
  { names: ["upload-pack"], kind: "value" },
  { names: ["f", "force"] },
  { names: ["t", "tags"] },
  { names: ["p", "prune"] },
  { names: ["j", "jobs"], kind: "value", unread: "harmless" },
  { names: ["dry-run"] },
  { names: ["k", "keep"] },
  { names: ["depth"], kind: "value" },
  { names: ["shallow-since"], kind: "value" },
  { names: ["shallow-exclude"], kind: "list" },
  { names: ["deepen"], kind: "value" },
  { names: ["unshallow"] },
  { names: ["update-shallow"] },
  { names: ["refmap"], kind: "list" },
  { names: ["o", "server-option"], kind: "list" },
  { names: ["4", "ipv4"], unread: "ignored" },
  { names: ["6", "ipv6"], unread: "ignored" },
  { names: ["negotiation-tip"], kind: "list" },
  { names: ["show-forced-updates"] },
  { names: ["set-upstream"] },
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
