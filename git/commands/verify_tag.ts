/**
 * `git verify-tag`: checks the signatures of tags.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { reportSignature } from "../verbs/signing.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "./_options.ts";
import { expandRefFormat } from "./_ref_format.ts";

/** `git verify-tag` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git verify-tag [options] TAG...";
  const o = parseOptions(cli, args, [
    { names: ["v", "verbose"] },
    { names: ["raw"] },
    { names: ["format"], kind: "value" },
  ], usage);
  if (o.rest.length === 0) throw usageError("", usage);
  const format = o.text("format");
  let failed = 0;
  for (const name of o.rest) {
    const id = cli.tryRevision(name);
    if (id === undefined) {
      failed = cli.error(`There is no tag '${name}'`);
      continue;
    }
    const shown = { show: o.flag("verbose") && format === undefined, raw: o.flag("raw") };
    if (!reportSignature(cli, "tag", id, name, shown)) failed = 1;
    else if (format !== undefined) {
      cli.out(`${expandRefFormat(cli, format, { name, id }, (text) => text)}\n`);
    }
  }
  return failed;
}
