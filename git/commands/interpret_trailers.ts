/**
 * `git interpret-trailers`: adds and reads the trailers of messages, by the settings `trailer.*`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { stat, writeFileAtomically } from "../_files.ts";
import { CHOICES, interpretTrailers, type NewTrailer, type Policy } from "../verbs/add_trailers.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["if-exists"], kind: "value" },
  { names: ["if-missing"], kind: "value" },
  { names: ["in-place"] },
  { names: ["no-divider"] },
  { names: ["only-input"] },
  { names: ["only-trailers"] },
  { names: ["parse"], negatable: false },
  { names: ["trailer"], kind: "list" },
  { names: ["trim-empty"] },
  { names: ["unfold"] },
  { names: ["where"], kind: "value" },
];

/** `git interpret-trailers` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git interpret-trailers [options] [FILE...]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const additions: NewTrailer[] = [];
  const policy: Policy = {};
  for (const [name, value] of o.order) {
    const text = typeof value === "string" ? value : undefined;
    if (name === "trailer") {
      if (text === undefined) additions.length = 0;
      else additions.push({ ...policy, text });
    } else if (["where", "if-exists", "if-missing"].includes(name)) {
      const key = name.replace("-", "") as keyof Policy;
      if (text !== undefined && !CHOICES[key].includes(text.toLowerCase())) {
        throw usageError(`error: Cannot use this value of --${name}`, usage);
      }
      policy[key] = text;
    }
  }
  if (additions.length > 0 && (o.flag("only-input") || o.flag("parse"))) {
    throw usageError("fatal: Cannot combine --trailer with --only-input or --parse", usage);
  }
  if (o.rest.length === 0 && o.flag("in-place")) die("--in-place needs a file");
  for (const name of o.rest.length === 0 ? ["-"] : o.rest) {
    const text = interpretTrailers(cli, cli.readArgument(name), additions, {
      onlyTrailers: o.flag("only-trailers") || o.flag("parse"),
      onlyInput: o.flag("only-input") || o.flag("parse"),
      unfold: o.flag("unfold") || o.flag("parse"),
      noDivider: o.flag("no-divider"),
      trimEmpty: o.flag("trim-empty"),
    });
    const path = cli.fileArgument(name);
    if (o.flag("in-place")) writeFileAtomically(path, text, { mode: stat(path)?.mode ?? 0o666 });
    else cli.out(text);
  }
  return 0;
}
