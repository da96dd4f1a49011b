/**
 * `check-attr`: attributes of paths.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { quotePath } from "../quote.ts";
import { attributesFrom, attributesOf, stagedContent } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["cached"] },
  { names: ["stdin"] },
  { names: ["z"] },
  { names: ["source"], kind: "value", unread: "refused" },
];

/** `git check-attr` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git check-attr [options] (--all | ATTRIBUTE...) [--] PATH...";
  const o = parseOptions(cli, args, OPTIONS, usage);
  const { repo } = cli;
  // Where the worktree lacks a `.gitattributes`, the one of the index that was read counts.
  repo.readIndex();
  const attributes = o.flag("cached")
    ? attributesFrom(repo, (path) => stagedContent(repo, path))
    : attributesOf(repo);
  const names = o.flag("all")
    ? []
    : o.dashes >= 0
    ? o.rest.slice(0, o.dashes)
    : o.flag("stdin")
    ? o.rest
    : o.rest.slice(0, 1);
  if (o.flag("all") ? o.dashes > 0 : names.length === 0) {
    throw usageError("error: Name the attributes to check, or pass --all", usage);
  }
  if (o.flag("stdin") === o.rest.length > names.length) {
    throw usageError("error: Give paths either as arguments or with --stdin", usage);
  }
  const invalid = names.find((name) => !/^[\w.][\w.-]*$/.test(name));
  if (invalid !== undefined) {
    return cli.error(`'${invalid}' is not allowed as the name of an attribute`, 255);
  }
  const paths = o.flag("stdin") ? cli.stdinPaths(o.flag("z")) : o.rest.slice(names.length);
  for (const path of paths) {
    const found = attributes.get(cli.pathArgument(path));
    const show = (name: ByteString): void => {
      const value = found.get(name);
      const text = value === true
        ? "set"
        : value === false
        ? "unset"
        : value === undefined
        ? "unspecified"
        : value;
      cli.out(
        o.flag("z") ? `${path}\0${name}\0${text}\0` : `${quotePath(path)}: ${name}: ${text}\n`,
      );
    };
    if (o.flag("all")) { for (const name of found.keys()) show(name); }
    else for (const name of names) show(name);
  }
  return 0;
}
