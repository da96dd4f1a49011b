/**
 * `mktag`: a tag object, checked.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { unlessFailing } from "../errors.ts";
import { checkObject } from "../objects/fsck.ts";
import { parseTag } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** Everything that is wrong with a tag: in what it says of its object, and in its form. */
function flawsOf({ repo }: Cli, data: Uint8Array): { isMinor: boolean; text: string }[] {
  const formal = checkObject("tag", data, repo.algorithm).map(({ id, severity, message }) => ({
    isMinor: severity !== "error",
    text: `${id}: ${message}`,
  }));

  const claim = unlessFailing(() => parseTag(data, repo.algorithm));
  if (claim && repo.objects.describe(claim.object)?.type === claim.type) return formal;
  const text = claim ? `there is no ${claim.type} ${claim.object}` : "its header is unreadable";
  return [{ isMinor: false, text }, ...formal];
}

/** `git mktag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["strict"] }], "git mktag < TAG");
  const data = cli.readStdin();

  const flaws = flawsOf(cli, data);
  const list = flaws.map(({ text }) => `\n  ${text}`).join("");
  if (!flaws.every(({ isMinor }) => isMinor && o.negated("strict"))) {
    die(`Cannot create the tag:${list}`);
  }

  cli.out(`${cli.repo.objects.write("tag", data)}\n`);
  if (flaws.length > 0) cli.warn(`The tag was created with flaws:${list}`);
  return 0;
}
