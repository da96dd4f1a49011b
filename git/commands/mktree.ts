/**
 * `mktree`: a tree from the lines of `ls-tree`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { formatTree, isTreeMode, type TreeEntry } from "../objects/objects.ts";
import { unquotePath } from "../quote.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

/** `git mktree` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [
    { names: ["z"] },
    { names: ["missing"] },
    { names: ["batch"] },
  ], "git mktree [options] < ENTRIES");
  const { repo } = cli;
  let entries: TreeEntry[] = [];
  const finish = (): void => {
    cli.out(`${repo.objects.write("tree", formatTree(entries))}\n`);
    cli.flush();
    entries = [];
  };
  let got = false;
  for (const line of cli.stdinLines(o.flag("z") ? "\0" : "\n")) {
    if (line === "") {
      if (o.flag("batch")) {
        finish();
        got = false;
        continue;
      }
      die("The input has an empty line; pass --batch to make several trees");
    }
    const match = /^([0-7]+) (\w+) ([0-9a-f]+)\t(.*)$/s.exec(line);
    if (match === null) die(`Expected 'MODE TYPE ID', a tab and a name, but read '${line}'`);
    const mode = parseInt(match[1]!, 8);
    let name = match[4]!;
    if (!o.flag("z") && name.startsWith('"')) {
      name = unquotePath(name)?.path ?? die("A name has malformed quotes");
    }
    if (name.includes("/")) die(`The name of an entry may not have a slash: ${name}`);
    const type = isTreeMode(mode) ? "tree" : (mode & 0o170000) === 0o160000 ? "commit" : "blob";
    if (type !== match[2]) {
      die(`'${name}' is given as a ${match[2]}, but its mode is that of a ${type}`);
    }
    if (type !== "commit") {
      // A partial clone must not fetch what may be missing.
      const isAbsent = o.flag("missing") && !repo.objects.has(match[3]!);
      const actual = isAbsent ? undefined : repo.objects.describe(match[3]!)?.type;
      if (actual === undefined && !o.flag("missing")) {
        die(`'${name}' points to ${match[3]}, which is missing; pass --missing to allow that`);
      }
      if (actual !== undefined && actual !== type) {
        die(
          `'${name}' is given as a ${match[2]}, but ${match[3]} is a ${actual}`,
        );
      }
    }
    entries.push({ mode, name, id: match[3]! });
    got = true;
  }
  if (!o.flag("batch") || got) finish();
  return 0;
}
