/**
 * `git whatchanged`: the history with raw differences.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./cli.ts";
import { namesNothing } from "./_revision_arguments.ts";
import { logSettings, printHistory } from "./_show_log.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

/** `git whatchanged` */
export function run(cli: Cli, args: ByteString[]): number {
  const { revs, settings, diff } = logSettings(cli, args);
  refuseUnfollowed("whatchanged", settings);
  if (!diff.given) diff.raw = diff.given = true;
  if (settings.walk.firstParent) diff.diffsMainlineOnly();
  if (namesNothing(revs)) revs.include.push({ id: cli.revision("HEAD"), name: "HEAD" });
  return printHistory(cli, revs, settings, diff, false);
}
