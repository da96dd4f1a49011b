/**
 * `git merge-file`: a three-way merge of files.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { nativePath, readFileIfAny } from "../_files.ts";
import { mergeFile } from "../diff/merge_file.ts";
import { Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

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

/** `git merge-file` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git merge-file [options] OURS BASE THEIRS",
  );
  if (o.list("L").length > 3) return cli.error("-L can be given three times at most", 129);
  if (o.rest.length !== 3) {
    throw usageError(
      "",
      "git merge-file [options] OURS BASE THEIRS",
    );
  }
  const [ours, base, theirs] = o.rest.map((path) => {
    const data = readFileIfAny(cli.fileArgument(path));
    if (data !== undefined) return data;
    throw new Exit(255, `error: Cannot read ${path}: the file is missing\n`);
  }) as [Uint8Array, Uint8Array, Uint8Array];
  for (const [at, data] of [ours, base, theirs].entries()) {
    if (data.subarray(0, 8000).includes(0)) {
      throw new Exit(255, `error: Cannot merge ${o.rest[at]} line by line: it is binary\n`);
    }
  }
  const labels = o.list("L");
  const result = mergeFile(base, ours, theirs, {
    labels: {
      ours: labels[0] ?? o.rest[0]!,
      base: labels[1] ?? o.rest[1]!,
      theirs: labels[2] ?? o.rest[2]!,
    },
    style: o.flag("zdiff3") ? "zdiff3" : o.flag("diff3") ? "diff3" : "merge",
    favor: o.flag("ours")
      ? "ours"
      : o.flag("theirs")
      ? "theirs"
      : o.flag("union")
      ? "union"
      : undefined,
    agreement: "text",
    ...(o.given("marker-size") ? { markerSize: Number(o.text("marker-size")) } : {}),
  });
  if (o.flag("stdout")) cli.out(result.data);
  else Deno.writeFileSync(nativePath(cli.fileArgument(o.rest[0]!)), result.data);
  return Math.min(result.conflicts, 127);
}
