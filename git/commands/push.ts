/**
 * `git push`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { pushRefs, type PushRequest } from "../verbs/push.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";

const USAGE = "git push [options] [REMOTE [REFSPEC...]]";

/** The options that `push` and `send-pack` share. */
export const PUSH_OPTIONS: OptionSpecs = [
  { names: ["v", "verbose"], kind: "count" },
  { names: ["q", "quiet"] },
  { names: ["repo"], kind: "value" },
  { names: ["all"] },
  { names: ["mirror"] },
  { names: ["d", "delete"] },
  { names: ["tags"] },
  { names: ["n", "dry-run"] },
  { names: ["porcelain"] },
  { names: ["f", "force"] },
  { names: ["force-with-lease"], kind: "optional" },
  { names: ["force-if-includes"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["thin"] },
  { names: ["receive-pack"], kind: "value" },
  { names: ["exec"], kind: "value" },
  { names: ["u", "set-upstream"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["prune"] },
  { names: ["no-verify"] },
  { names: ["follow-tags"] },
  { names: ["signed"], kind: "optional", unread: "refused" },
  { names: ["atomic"] },
  { names: ["o", "push-option"], kind: "list" },
  { names: ["4", "ipv4"], unread: "ignored" },
  { names: ["6", "ipv6"], unread: "ignored" },
];

/** `git push` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, PUSH_OPTIONS, USAGE);
  return await pushRefs(cli, o.rest, pushRequest(o));
}

/** Reads the options of {@linkcode PUSH_OPTIONS}. */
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
