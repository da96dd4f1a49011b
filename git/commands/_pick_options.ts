/**
 * The command line that `cherry-pick` and `revert` share.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  type PickAction,
  type PickOptions,
  type PickRange,
  resumePick,
  startPick,
} from "../verbs/cherry_pick.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, signingOption, usageError } from "./_options.ts";

const COMMON_OPTIONS: OptionSpecs = [
  { names: ["quit"], negatable: false },
  { names: ["continue"], negatable: false },
  { names: ["abort"], negatable: false },
  { names: ["skip"], negatable: false },
  { names: ["cleanup"], kind: "value" },
  { names: ["n", "no-commit"] },
  { names: ["e", "edit"] },
  { names: ["s", "signoff"] },
  { names: ["m", "mainline"], kind: "value" },
  { names: ["rerere-autoupdate"] },
  { names: ["strategy"], kind: "value" },
  { names: ["X", "strategy-option"], kind: "list" },
  { names: ["S", "gpg-sign"], kind: "optional" },
];
const REVERT_OPTIONS: OptionSpecs = [...COMMON_OPTIONS, { names: ["reference"] }];
const PICK_OPTIONS: OptionSpecs = [
  ...COMMON_OPTIONS,
  { names: ["x"] },
  { names: ["ff"] },
  { names: ["allow-empty"] },
  { names: ["allow-empty-message"] },
  { names: ["keep-redundant-commits"] },
];

function usage(action: PickAction): ByteString {
  return `git ${action} [options] COMMIT...\n` +
    `       git ${action} (--continue | --skip | --abort | --quit)`;
}

/** `git cherry-pick` and `git revert` */
export function pickCommits(cli: Cli, args: ByteString[], action: PickAction): number {
  if (args.length === 1 && args[0] === "-h") throw usageError("", usage(action));
  const isLimit = (argument: ByteString): boolean =>
    /^(-\d+|--max-count=\d+|--no-merges|--stdin)$/.test(argument);
  const o = parseOptions(
    cli,
    args.filter((argument) => !isLimit(argument)),
    action === "revert" ? REVERT_OPTIONS : PICK_OPTIONS,
    usage(action),
    { keepDashes: true },
  );
  cli.needWorkTree();
  const cleanup = o.text("cleanup");
  if (
    cleanup !== undefined &&
    !["default", "verbatim", "whitespace", "strip", "scissors"].includes(cleanup)
  ) {
    die(
      "The cleanup mode must be strip, whitespace, verbatim, scissors or default, not " +
        `'${cleanup}'`,
    );
  }
  const mainline = o.text("mainline");
  if (mainline !== undefined && !(Number(mainline) > 0)) {
    throw new Exit(
      129,
      "error: --mainline takes the number of a parent, counted from 1\n",
    );
  }
  const keepRedundant = o.flag("keep-redundant-commits");
  const options: PickOptions = {
    signing: signingOption(o),
    stagesResolutions: o.toggle("rerere-autoupdate"),
    noCommit: o.flag("no-commit"),
    edit: o.given("edit") ? o.flag("edit") : undefined,
    signoff: o.flag("signoff"),
    mainline: Number(mainline ?? 0),
    citesSource: o.flag("x"),
    allowFastForward: o.flag("ff"),
    allowEmpty: o.flag("allow-empty") || keepRedundant,
    keepRedundant,
    allowEmptyMessage: o.flag("allow-empty-message"),
    strategy: o.text("strategy"),
    strategyOptions: [...o.list("strategy-option")],
    cleanup,
    reference: o.toggle("reference"),
  };
  const actions = (["quit", "continue", "abort", "skip"] as const).filter((name) => o.flag(name));
  if (actions.length > 1) {
    die(`Cannot combine --${actions[0]} with --${actions[1]}`);
  }
  if (actions.length === 1) {
    for (
      const name of [
        "no-commit",
        "signoff",
        "mainline",
        "strategy",
        "strategy-option",
        "x",
        "ff",
        "rerere-autoupdate",
      ]
    ) {
      if (o.given(name)) {
        const shown = name.length === 1 ? `-${name}` : `--${name}`;
        die(`Cannot combine ${shown} with --${actions[0]}`);
      }
    }
    if (o.rest.length > 0) throw usageError("", usage(action));
    return resumePick(cli, action, actions[0]!, options);
  }
  if (o.flag("ff")) {
    for (const name of ["signoff", "no-commit", "x", "edit"]) {
      if (o.flag(name)) {
        die(`Cannot combine --ff with ${name.length === 1 ? "-x" : `--${name}`}`);
      }
    }
  }
  const limits = args.filter(isLimit);
  if (o.rest.length === 0 && limits.length === 0) throw usageError("", usage(action));
  const range: PickRange = { names: o.rest.map((name) => name === "-" ? "@{-1}" : name) };
  for (const limit of limits) {
    if (limit === "--stdin") range.names.push(...cli.stdinLines());
    else if (limit === "--no-merges") range.maxParents = 1;
    else range.maxCount = Number(limit.replace(/^.*[-=]/, ""));
  }
  return startPick(cli, action, range, options);
}
