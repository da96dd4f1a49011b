/**
 * `check-attr`: attributes of paths.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { quotePath } from "../text/quote.ts";
import { attributesFrom, attributesOf, stagedContent } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import type { AttributeValue } from "../worktree/attributes.ts";

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["cached"] },
  { names: ["source"], kind: "value", unread: "refused" },
  { names: ["stdin"] },
  { names: ["z"] },
];

const USAGE = "git check-attr [options] (--all | ATTRIBUTE...) [--] PATH...";

/** The words for what is not a value. */
const STATE_WORDS = new Map<AttributeValue | undefined, string>([
  [false, "unset"],
  [true, "set"],
  [undefined, "unspecified"],
]);

/** The attributes and paths among the arguments. Each list is empty exactly if an option replaces it. */
function operands(o: Options): { names: ByteString[]; paths: ByteString[] } {
  const fits = (cut: number) =>
    cut <= o.rest.length && (cut === 0) === o.flag("all") &&
    (cut === o.rest.length) === o.flag("stdin");
  const cut = (o.dashes < 0 ? [0, 1, o.rest.length] : [o.dashes]).find(fits);
  if (cut === undefined) {
    throw usageError("error: Give either attributes or --all, and either paths or --stdin", USAGE);
  }
  return { names: o.rest.slice(0, cut), paths: o.rest.slice(cut) };
}

/** Makes the function that gives the records of a path: for `names`, or else for all that it has. */
function reporter(cli: Cli, o: Options, names: ByteString[]): (path: ByteString) => ByteString {
  const { repo } = cli;
  // Where the worktree lacks a `.gitattributes`, the one of the index that was read counts.
  repo.readIndex();
  const attributes = o.flag("cached")
    ? attributesFrom(repo, (path) => stagedContent(repo, path))
    : attributesOf(repo);
  const [separator, end] = o.flag("z") ? ["\0", "\0"] : [": ", "\n"];

  return (path) => {
    const target = cli.pathArgument(path);
    const isFolder = target !== "" && /\/\.{0,2}$/.test(path);
    const values = attributes.get(isFolder ? `${target}/` : target);
    const shown = o.flag("z") ? path : quotePath(path);
    return Array.from(names.length > 0 ? names : values.keys(), (name) => {
      const value = values.get(name);
      return [shown, name, STATE_WORDS.get(value) ?? value].join(separator) + end;
    }).join("");
  };
}

/** `git check-attr` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const { names, paths } = operands(o);
  const invalid = names.filter((name) => !/^[\w.][\w.-]*$/.test(name));
  if (invalid.length > 0) {
    return cli.error(`An attribute cannot be named '${invalid.join("' or '")}'`, 255);
  }

  const report = reporter(cli, o, names);
  for (const path of paths.length > 0 ? paths : cli.stdinPaths(o.flag("z"))) cli.out(report(path));
  return 0;
}
