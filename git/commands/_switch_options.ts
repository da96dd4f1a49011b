/**
 * The options that `checkout`, `switch` and `branch` share.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { spellOutBranch } from "../revision.ts";
import { configuredTrack, TRACKING, type Tracking } from "../verbs/create_branch.ts";
import { die, Exit } from "../verbs/context.ts";
import type { SwitchRequest } from "../verbs/switch.ts";
import type { Cli } from "./cli.ts";
import { type Options, refuseTogether } from "../verbs/option_parser.ts";
import { conflictOption } from "./_restore_options.ts";

/** The request by the options that `checkout` and `switch` share; `create` is a new branch's name. */
export function switchRequest(
  cli: Cli,
  o: Options,
  start: ByteString | undefined,
  create: ByteString | undefined,
): SwitchRequest {
  refuseTogether(o, "detach", "orphan", "track");
  refuseTogether(o, "force", "merge");
  refuseTogether(o, "discard-changes", "merge");
  if (o.given("track")) {
    create ??= /\/(.+)/.exec(start?.replace(/^(refs\/)?(remotes\/)?/, "") ?? "")?.[1] ??
      die("Cannot derive a name for the new branch; give one with 'switch -c' or 'checkout -b'");
  }
  if (create !== undefined && (o.flag("detach") || o.given("orphan"))) {
    die("a new branch cannot be used with '--detach' or '--orphan'");
  }
  return {
    create: create && spellOutBranch(cli.repo, create),
    detach: o.flag("detach"),
    orphan: o.text("orphan"),
    force: o.flag("force") || (o.flag("discard-changes") && "tracked"),
    merge: o.flag("merge") || o.flag("conflict") ? conflictOption(cli, o) : undefined,
    quiet: o.flag("quiet"),
    ignoreOthers: o.flag("ignore-other-worktrees"),
    overwriteIgnored: !o.negated("overwrite-ignore"),
    track: trackOption(o, configuredTrack(cli.config)),
    guess: o.toggle("guess"),
    recurseSubmodules: o.optional("recurse-submodules"),
  };
}

const TRACK_VALUES = new Map<string | boolean, Tracking>([
  ["direct", TRACKING.direct],
  ["inherit", TRACKING.inherit],
  [true, TRACKING.direct],
  [false, TRACKING.none],
]);

/** The kind of tracking that `--track` asks for. */
export function trackOption(o: Options, fallback: Tracking): Tracking {
  const choices = o.every("track").map((value) => TRACK_VALUES.get(value));
  if (choices.includes(undefined)) throw new Exit(129, "error: --track takes direct or inherit\n");
  return choices.at(-1) ?? fallback;
}
