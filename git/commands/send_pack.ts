/**
 * `git send-pack`: pushes to a URL.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { pushRefs } from "../verbs/push.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";
import { PUSH_OPTIONS, pushRequest } from "./push.ts";

const USAGE = "git send-pack [options] REPOSITORY (--all | REF...)";

const OPTIONS: OptionSpecs = [
  ...PUSH_OPTIONS,
  { names: ["stdin"] },
  { names: ["remote"], kind: "value", unread: "refused" },
  { names: ["stateless-rpc"], unread: "refused" },
  { names: ["helper-status"], unread: "refused" },
];

/** `git send-pack`: a push without our hooks, and without the settings that add to one. */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const [url, ...refspecs] = o.rest;
  if (o.flag("stdin")) refspecs.push(...[...cli.stdinLines()].filter((line) => line !== ""));
  const choices = [refspecs.length > 0, o.flag("all"), o.flag("mirror")].filter(Boolean).length;
  if (url === undefined || choices > 1) throw usageError("", USAGE);
  if (choices === 0) refspecs.push(":");

  return await pushRefs(cli, [url, ...refspecs], {
    ...pushRequest(o),
    plumbing: true,
    noVerify: true,
    followTags: o.flag("follow-tags"),
    lfs: false,
  });
}
