/**
 * `mktag`: a tag object, checked.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { checkObject } from "../objects/fsck.ts";
import { parseTag } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git mktag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["strict"] }], "git mktag < TAG");
  const data = cli.readStdin();
  for (const { id, severity, message } of checkObject("tag", data, cli.repo.algorithm)) {
    const text = `The tag fails the check ${id}: ${message}`;
    if (severity === "error" || !o.negated("strict")) {
      cli.error(text);
      die("Cannot create a malformed tag");
    }
    cli.warn(text);
  }

  const tag = parseTag(data, cli.repo.algorithm);
  const info = cli.repo.objects.describe(tag.object);
  if (info === undefined) die("Cannot find the tag's object '" + tag.object + "'");
  if (info.type !== tag.type) {
    die(`The tag calls ${tag.object} a ${tag.type}, but it is a ${info.type}`);
  }
  cli.out(`${cli.repo.objects.write("tag", data)}\n`);
  return 0;
}
