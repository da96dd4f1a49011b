/**
 * `mktag`: a tag object, checked.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { checkObject } from "../objects/fsck.ts";
import { parseTag } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./_cli.ts";
import { parseOptions } from "./_options.ts";

/** `git mktag` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, "strict", "git mktag");
  const data = cli.readStdin();
  for (const { id, severity, message } of checkObject("tag", data, cli.repo.algorithm)) {
    const text = `tag input does not pass fsck: ${id}: ${message}`;
    if (severity === "error" || !o.negated("strict")) {
      cli.error(text);
      die("tag on stdin did not pass our strict fsck check");
    }
    cli.warn(text);
  }

  const tag = parseTag(data, cli.repo.algorithm);
  const info = cli.repo.objects.describe(tag.object);
  if (info === undefined) die("could not read tagged object '" + tag.object + "'");
  if (info.type !== tag.type) {
    die(`object '${tag.object}' tagged as '${tag.type}', but is a '${info.type}' type`);
  }
  cli.out(`${cli.repo.objects.write("tag", data)}\n`);
  return 0;
}
