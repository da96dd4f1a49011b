/**
 * What `Git.push()` sends, and how it forces that.
 *
 * @module
 */
import { defaultPushRemoteName, readRemote } from "../transport/remote.ts";
import type { Context } from "../verbs/context.ts";
import { pushRefs } from "../verbs/push.ts";
import { nameOf, refuseAmbiguous } from "./names.ts";
import { type GitTransferOptions, transferOf } from "./transfer.ts";
import type { ByteString } from "../_bytes.ts";

/** Does the work of `Git.push()`, and returns the exit code. */
export function push(
  context: Context,
  remote: string | undefined,
  refspecs: readonly string[] | undefined,
  options: GitTransferOptions & { force?: boolean; tags?: boolean; setUpstream?: boolean },
): Promise<number> {
  const { force = false, tags, setUpstream } = options;
  const name = remote == null ? defaultPushRemoteName(context.repo) : nameOf(remote);
  const fallback = !tags && settingsChooseRefs(context, name) ? [] : ["HEAD"];
  const chosen = (refspecs ?? fallback).map(nameOf);
  if (tags) chosen.push("refs/tags/*:refs/tags/*");

  // A plain name that two refs have is refused later, but `main~1` could start from a tag.
  for (const refspec of (refspecs ?? []).filter((refspec) => /[~^]|@\{/.test(refspec))) {
    refuseAmbiguous(context, refspec.replace(/^\+/, ""));
  }

  // The zero id deletes a ref, so a hook can pass on the commands that it has received.
  context.mayBeAbsent = (id) => id === context.repo.algorithm.zero;

  // A lease rests on a remote-tracking ref, which neither a tag nor a URL has.
  const isTracked = readRemote(context.repo, name).fetch.length > 0;
  const sent = force ? chosen.map((refspec) => forcingTags(context, refspec)) : chosen;
  return pushRefs(context, [name, ...sent], {
    force: force && !isTracked,
    forceWithLease: [force && isTracked],
    followTags: tags === false ? false : undefined,
    setUpstream,
    transfer: transferOf(context, options),
  });
}

/** Whether the settings decide what a push without refspecs sends to a remote. */
function settingsChooseRefs({ repo, config }: Context, remote: ByteString): boolean {
  const { push, mirror } = readRemote(repo, remote);
  // To push `HEAD` to the repository itself would do nothing and report success.
  return remote === "." || push.length > 0 || mirror || config.has("push.default") ||
    config.bool("push.autosetupremote", false);
}

/** Marks a refspec as forced if it writes a tag. */
function forcingTags({ repo }: Context, refspec: ByteString): ByteString {
  const target = refspec.split(":").at(-1)!;
  const isLocalTag = (name: ByteString) =>
    repo.refs.id(`refs/tags/${name.replace(/^tags\//, "")}`) !== undefined;
  const writesTag = target.startsWith("refs/tags/") ||
    (!target.includes("*") && isLocalTag(target) && !repo.refs.id(`refs/heads/${target}`));
  return writesTag && !/^[+^]/.test(refspec) ? `+${refspec}` : refspec;
}
