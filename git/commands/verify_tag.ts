/**
 * `git verify-tag`: checks the signatures of tags.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { reportSignature } from "../verbs/signing.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";
import { expandRefFormat } from "./_ref_format.ts";

/** `git verify-tag` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git verify-tag [options] TAG...";
  const o = parseOptions(cli, args, [
    { names: ["format"], kind: "value" },
    { names: ["raw"] },
    { names: ["v", "verbose"] },
  ], usage);
  if (o.rest.length === 0) throw usageError("", usage);
  const format = o.text("format");
  const shown = { show: o.flag("verbose") && format === undefined, raw: o.flag("raw") };

  const tags = o.rest.flatMap((name) => {
    const id = cli.tryRevision(name);
    if (id === undefined) cli.error(`There is no tag '${name}'`);
    return id === undefined ? [] : { name, id };
  });
  const genuine = tags.filter(({ name, id }) => reportSignature(cli, "tag", id, name, shown));

  if (format !== undefined) {
    cli.out(joinLines(genuine.map((tag) => expandRefFormat(cli, format, tag, (text) => text))));
  }
  return genuine.length === o.rest.length ? 0 : 1;
}
