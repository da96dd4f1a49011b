/**
 * `restore`: paths of the worktree or index brought back.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { restorePaths } from "./_restore_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["conflict"], kind: "value" },
  { names: ["ignore-skip-worktree-bits"] },
  { names: ["ignore-unmerged"] },
  { names: ["m", "merge"] },
  { names: ["2", "ours"] },
  { names: ["overlay"] },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["s", "source"], kind: "value" },
  { names: ["S", "staged"] },
  { names: ["3", "theirs"] },
  { names: ["W", "worktree"] },
];

/** A place that can be restored. */
interface Place {
  isChosen(o: Options): boolean;
  /** The revision that it is restored from by default; none for the index. */
  readonly usualSource?: ByteString;
  readonly takesConflicts: boolean;
}

const INDEX: Place = {
  isChosen: (o) => o.flag("staged"),
  usualSource: "HEAD",
  takesConflicts: false,
};
const WORKTREE: Place = {
  isChosen: (o) => o.toggle("worktree") ?? !o.flag("staged"),
  takesConflicts: true,
};
/** In the order in which content flows from a commit. */
const PLACES = [INDEX, WORKTREE];
const CONFLICT_OPTIONS = ["conflict", "merge", "ours", "theirs"];

/** `git restore` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git restore [options] [--] PATH...",
  );
  cli.demandWorkTree();
  const paths = pathArguments(cli, o);

  const places = PLACES.filter(({ isChosen }) => isChosen(o));
  const stray = CONFLICT_OPTIONS.filter((name) =>
    o.lastOf(name) && !places.some(({ takesConflicts }) => takesConflicts)
  );
  const source = o.text("source") ?? places[0]?.usualSource;
  const lacks = [
    ...stray.map((name) => `--worktree, which --${name} acts on`),
    source === "HEAD" && !cli.repo.head() && "a commit at HEAD",
    places.length === 0 && "--staged or --worktree",
    paths.length === 0 && !o.flag("patch") && "a path",
  ].filter(Boolean);
  if (lacks.length > 0) die(`Cannot restore without ${lacks.join(" and ")}`);

  return await restorePaths(cli, o, paths, {
    source,
    staged: places.includes(INDEX),
    worktree: places.includes(WORKTREE),
    overlay: o.flag("overlay"),
    ignoreUnmerged: o.flag("ignore-unmerged"),
    counts: false,
  });
}
