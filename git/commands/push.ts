/**
 * `git push`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { pushRefs, type PushRequest } from "../verbs/push.ts";
import type { Cli } from "./cli.ts";
import { type Options, parseOptions } from "./_options.ts";

const USAGE = "git push [options] [REMOTE [REFSPEC...]]";

/** The options that `push` and `send-pack` share. */
export const PUSH_SPECS =
  "v,verbose+ q,quiet repo= all mirror d,delete tags n,dry-run porcelain f,force force-with-lease? force-if-includes recurse-submodules? thin receive-pack= exec= u,set-upstream .progress prune no-verify follow-tags ^signed? atomic o,push-option* &4,ipv4 &6,ipv6";

/** `git push` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, PUSH_SPECS, USAGE);
  return await pushRefs(cli, o.rest, pushRequest(o));
}

/** Reads the options of {@linkcode PUSH_SPECS}. */
export function pushRequest(o: Options): PushRequest {
  return {
    all: o.toggle("all"),
    atomic: o.toggle("atomic"),
    delete: o.toggle("delete"),
    dryRun: o.toggle("dry-run"),
    followTags: o.toggle("follow-tags"),
    force: o.toggle("force"),
    forceIfIncludes: o.toggle("force-if-includes"),
    mirror: o.toggle("mirror"),
    noVerify: o.toggle("no-verify"),
    porcelain: o.toggle("porcelain"),
    prune: o.toggle("prune"),
    pushOption: o.list("push-option"),
    quiet: o.toggle("quiet"),
    repo: o.text("repo"),
    setUpstream: o.toggle("set-upstream"),
    tags: o.toggle("tags"),
    thin: o.toggle("thin"),
    verbose: o.count("verbose"),
    recurseSubmodules: o.optional("recurse-submodules"),
    receivePack: o.text("receive-pack") ?? o.text("exec"),
    forceWithLease: o.every("force-with-lease"),
  };
}
