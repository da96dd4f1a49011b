/**
 * `git merge-file`: a three-way merge of files.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { nativePath, readFileIfAny } from "../_files.ts";
import { looksBinary } from "../diff/diff_format.ts";
import { mergeWithByteLabels } from "../diff/merge_file.ts";
import { conflictStyle } from "../verbs/merging/merge_settings.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["diff3"] },
  { names: ["L"], kind: "list" },
  { names: ["marker-size"], kind: "value" },
  { names: ["ours"] },
  { names: ["q", "quiet"], unread: "harmless" },
  { names: ["p", "stdout"] },
  { names: ["theirs"] },
  { names: ["union"] },
  { names: ["zdiff3"] },
];

const USAGE = "git merge-file [options] OURS BASE THEIRS";

/** One of the three files. */
interface Version {
  readonly label: ByteString;
  /** Absent if the file is missing or binary. */
  readonly text: Uint8Array | undefined;
  /** The file's name and kind, for messages. */
  readonly description: ByteString;
}

function versionAt(cli: Cli, name: ByteString, label: ByteString = name): Version {
  const data = readFileIfAny(cli.fileArgument(name));
  const kind = data ? looksBinary(data) ? "binary" : "text" : "missing";
  return { label, text: kind === "text" ? data : undefined, description: `${name} is ${kind}` };
}

/** Returns the last of some rival options. The `--no-` form of any of them cancels all. */
function choiceOf<T extends string>(o: Options, names: T[]): T | undefined {
  const isCancelled = o.forward(...names).at(-1)?.startsWith("--no-");
  return isCancelled ? undefined : o.lastOf(...names);
}

/** `git merge-file` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  if (o.rest.length !== 3) throw usageError("", USAGE);

  const labels = [...o.list("L")];
  const versions = o.rest.map((name) => versionAt(cli, name, labels.shift()));
  if (labels.length > 0) return cli.error(`There is no file for the label '${labels[0]}'`, 129);

  const [ours, base, theirs] = versions;
  if (!ours?.text || !base?.text || !theirs?.text) {
    const found = versions.map(({ description }) => description).join(", ");
    return cli.error(`A merge needs three text files, but ${found}`, 255);
  }

  const defaultStyle = cli.findRepository() ? conflictStyle(cli) : "merge";
  const choosesStyle = o.given("diff3") || o.given("zdiff3");
  const result = mergeWithByteLabels(base.text, ours.text, theirs.text, {
    labels: { ours: ours.label, base: base.label, theirs: theirs.label },
    style: choiceOf(o, ["diff3", "zdiff3"]) ?? (choosesStyle ? "merge" : defaultStyle),
    favor: choiceOf(o, ["ours", "theirs", "union"]),
    agreement: "text",
    ...(o.given("marker-size") ? { markerSize: Number(o.text("marker-size")) } : {}),
  });
  if (o.flag("stdout")) cli.out(result.data);
  else Deno.writeFileSync(nativePath(cli.fileArgument(o.rest[0]!)), result.data);
  return Math.min(result.conflicts, 127);
}
