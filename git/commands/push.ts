/**
 * `git push`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { pushRefs, type PushRequest } from "../verbs/push.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const USAGE = "git push [options] [REMOTE [REFSPEC...]]";

/** The options that `push` and `send-pack` share. */
export const PUSH_OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["atomic"] },
  { names: ["d", "delete"] },
  { names: ["n", "dry-run"] },
  { names: ["exec"], kind: "value" },
  { names: ["follow-tags"] },
  { names: ["f", "force"] },
  { names: ["force-if-includes"] },
  { names: ["force-with-lease"], kind: "optional" },
  { names: ["4", "ipv4"], unread: "harmless" },
  { names: ["6", "ipv6"], unread: "harmless" },
  { names: ["mirror"] },
  { names: ["no-verify"] },
  { names: ["porcelain"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["prune"] },
  { names: ["o", "push-option"], kind: "list" },
  { names: ["q", "quiet"] },
  { names: ["receive-pack"], kind: "value" },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["repo"], kind: "value" },
  { names: ["u", "set-upstream"] },
  { names: ["signed"], kind: "optional" },
  { names: ["tags"] },
  { names: ["thin"] },
  { names: ["v", "verbose"], kind: "count" },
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
    signed: o.optional("signed"),
    tags: o.toggle("tags"),
    thin: o.toggle("thin"),
    verbose: o.count("verbose"),
    recurseSubmodules: o.optional("recurse-submodules"),
    receivePack: o.text("receive-pack") ?? o.text("exec"),
    forceWithLease: o.every("force-with-lease"),
  };
}
