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
import { parseOptions } from "./_options.ts";
import { fetchOptions } from "./fetch.ts";

/** `git pull` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git pull [options] [REMOTE [REFSPEC...]]";
  const o = parseOptions(
    cli,
    args,
    "v,verbose+ q,quiet progress recurse-submodules? r,rebase? n stat summary log? signoff squash commit e,edit cleanup= ff ff-only no-verify verify-signatures autostash s,strategy* X,strategy-option* S,gpg-sign? allow-unrelated-histories all a,append upload-pack= f,force t,tags p,prune .j,jobs= dry-run k,keep depth= shallow-since= shallow-exclude* deepen= unshallow update-shallow refmap* o,server-option* &4,ipv4 &6,ipv6 negotiation-tip* show-forced-updates set-upstream",
    usage,
  );
  return await pull(cli, o.rest, {
    rebase: o.optional("rebase"),
    fetch: fetchOptions(o),
    merge: mergeOptions(o),
    action: ["pull", ...args.map(anonymousUrl)].join(" "),
  });
}
