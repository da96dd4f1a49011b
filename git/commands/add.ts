/**
 * `git add`: stages the content of files.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { diffIndexWorktree } from "../worktree/status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { add, type AddOptions } from "../verbs/add.ts";
import { die } from "../verbs/context.ts";
import { addInteractively } from "./_add_interactive.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { applyText } from "./apply.ts";

const OPTIONS: OptionSpecs = [
  { names: ["A", "all"] },
  { names: ["chmod"], kind: "value" },
  { names: ["n", "dry-run"] },
  { names: ["e", "edit"] },
  { names: ["f", "force"] },
  { names: ["ignore-errors"] },
  { names: ["ignore-missing"] },
  { names: ["ignore-removal"] },
  { names: ["N", "intent-to-add"] },
  { names: ["i", "interactive"] },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["refresh"] },
  { names: ["renormalize"] },
  { names: ["sparse"] },
  { names: ["u", "update"] },
  { names: ["v", "verbose"] },
  { names: ["warn-embedded-repo"] },
];

/** The unstaged changes, with enough context to be edited by hand. */
function unstagedPatch(cli: Cli, paths: ByteString[]): ByteString {
  const { diff } = parseDiffOptions(cli, ["-U7", "--no-color"]);
  return diff.show(
    cli,
    diffIndexWorktree(cli.repo, cli.repo.readIndex(), makePathspec(cli, paths)),
    false,
  );
}

/** Stages what the user makes of a patch. A draft that cannot be staged stays on disk. */
function stageDraft(cli: Cli, proposal: ByteString): number {
  const draft = cli.gitPath("ADD_EDIT.patch");
  writeFile(draft, proposal);
  cli.edit(draft);

  const patch = readTextIfAny(draft);
  const isStaged = patch && applyText(cli, patch, ["--cached", "--recount"]) === 0;
  if (isStaged) removeFile(draft);
  return isStaged ? 0 : die(`Nothing was staged; your version of the patch is in '${draft}'`);
}

/** A way to choose what is staged. */
interface Picker {
  /** The option that selects it. */
  readonly option: string;
  readonly excludes: readonly string[];
  readonly stage: (cli: Cli, paths: ByteString[]) => number;
}

/** Of several that are selected, the last counts. */
const PICKERS: readonly Picker[] = [
  {
    option: "edit",
    excludes: [],
    stage: (cli, paths) => stageDraft(cli, unstagedPatch(cli, paths)),
  },
  {
    option: "interactive",
    excludes: ["dry-run"],
    stage: (cli, paths) => addInteractively(cli, paths, (chosen) => run(cli, chosen)),
  },
  {
    option: "patch",
    excludes: ["dry-run"],
    stage: (cli, paths) => applyChosenHunks(cli, "stage", undefined, paths),
  },
];

/** Every mistake among the options, which can be told without a repository. */
function mistakesIn(o: Options): string[] {
  const chmod = o.text("chmod") ?? "+x";
  const clashes = [...PICKERS, { option: "update", excludes: ["all"] }]
    .flatMap(({ option, excludes }) => excludes.map((other) => [other, option]))
    .filter((pair) => pair.every((name) => o.flag(name)));

  return [
    !/^[+-]x$/.test(chmod) && `--chmod takes +x or -x, not '${chmod}'`,
    o.flag("ignore-missing") && !o.flag("dry-run") && "--ignore-missing works only with --dry-run",
    ...clashes.map(([first, second]) => `Cannot combine --${first} with --${second}`),
  ].filter((mistake) => mistake !== false);
}

/** `git add` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git add [options] [--] PATH...");
  const picker = PICKERS.findLast(({ option }) => o.flag(option));
  const [mistake] = mistakesIn(o);
  if (mistake !== undefined) die(mistake);

  cli.demandWorkTree();
  const paths = pathArguments(cli, o);
  return picker ? picker.stage(cli, paths) : add(cli, paths, addOptions(o));
}

function addOptions(o: Options): AddOptions {
  return {
    all: o.toggle("all"),
    chmod: o.text("chmod"),
    dryRun: o.toggle("dry-run"),
    force: o.toggle("force"),
    ignoreErrors: o.toggle("ignore-errors"),
    ignoreMissing: o.toggle("ignore-missing"),
    ignoreRemoval: o.toggle("ignore-removal"),
    intentToAdd: o.toggle("intent-to-add"),
    refresh: o.toggle("refresh"),
    renormalize: o.toggle("renormalize"),
    sparse: o.toggle("sparse"),
    update: o.toggle("update"),
    verbose: o.toggle("verbose"),
    warnEmbeddedRepo: o.toggle("warn-embedded-repo"),
  };
}
