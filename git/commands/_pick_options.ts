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
import {
  optionName,
  type Options,
  type OptionSpecs,
  parseOptions,
  signingOption,
  usageError,
} from "../verbs/option_parser.ts";

const COMMON_OPTIONS: OptionSpecs = [
  { names: ["abort"], negatable: false },
  { names: ["cleanup"], kind: "value" },
  { names: ["continue"], negatable: false },
  { names: ["e", "edit"] },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["m", "mainline"], kind: "value" },
  { names: ["n", "no-commit"] },
  { names: ["quit"], negatable: false },
  { names: ["rerere-autoupdate"] },
  { names: ["s", "signoff"] },
  { names: ["skip"], negatable: false },
  { names: ["strategy"], kind: "value" },
  { names: ["X", "strategy-option"], kind: "list" },
];
const REVERT_OPTIONS: OptionSpecs = [...COMMON_OPTIONS, { names: ["reference"] }];
const PICK_OPTIONS: OptionSpecs = [
  ...COMMON_OPTIONS,
  { names: ["allow-empty"] },
  { names: ["allow-empty-message"] },
  { names: ["ff"] },
  { names: ["keep-redundant-commits"] },
  { names: ["x"] },
];

function usage(action: PickAction): ByteString {
  return `git ${action} [options] COMMIT...\n` +
    `       git ${action} (--continue | --skip | --abort | --quit)`;
}

const REQUESTS = ["abort", "continue", "quit", "skip"] as const;

/** The options of the revision walk that may stand among the others. */
const WALK_OPTION = /^(-\d+|--max-count=\d+|--no-merges|--stdin)$/;

/** The options that each option rules out. A request takes these from the stopped operation. */
const RIVALS: Record<string, readonly string[]> = {
  abort: REQUESTS,
  continue: REQUESTS,
  edit: ["ff"],
  ff: REQUESTS,
  mainline: REQUESTS,
  "no-commit": ["ff", ...REQUESTS],
  quit: REQUESTS,
  "rerere-autoupdate": REQUESTS,
  signoff: ["ff", ...REQUESTS],
  strategy: REQUESTS,
  "strategy-option": REQUESTS,
  x: ["ff", ...REQUESTS],
};

/** Fails for the leftmost option that has a rival on the command line. */
function refuseRivals(o: Options): void {
  // Turning off the staging of resolutions is a choice too, and not the default.
  const chosen = [...new Map(o.order)].filter(([name, value]) =>
    value !== false || name === "rerere-autoupdate"
  )
    .map(([name]) => name);

  for (const name of chosen) {
    const rival = chosen.find((other) => other !== name && RIVALS[name]?.includes(other));
    if (rival !== undefined) die(`Cannot combine ${optionName(name)} with ${optionName(rival)}`);
  }
}

function cleanupOption(mode: ByteString | undefined): ByteString | undefined {
  if (mode === undefined || /^(default|scissors|strip|verbatim|whitespace)$/.test(mode)) {
    return mode;
  }
  die(`The cleanup mode must be strip, whitespace, verbatim, scissors or default, not '${mode}'`);
}

function mainlineOption(text: ByteString | undefined): number {
  if (text === undefined || Number(text) > 0) return Number(text ?? 0);
  throw new Exit(129, "error: --mainline takes the number of a parent, counted from 1\n");
}

function pickOptions(o: Options): PickOptions {
  return {
    allowEmpty: o.flag("allow-empty") || o.flag("keep-redundant-commits"),
    allowEmptyMessage: o.flag("allow-empty-message"),
    allowFastForward: o.flag("ff"),
    citesSource: o.flag("x"),
    cleanup: cleanupOption(o.text("cleanup")),
    edit: o.toggle("edit"),
    keepRedundant: o.flag("keep-redundant-commits"),
    mainline: mainlineOption(o.text("mainline")),
    noCommit: o.flag("no-commit"),
    reference: o.toggle("reference"),
    signing: signingOption(o),
    signoff: o.flag("signoff"),
    stagesResolutions: o.toggle("rerere-autoupdate"),
    strategy: o.text("strategy"),
    strategyOptions: [...o.list("strategy-option")],
  };
}

function rangeOf(
  cli: Cli,
  operands: readonly ByteString[],
  walk: readonly ByteString[],
): PickRange {
  const count = walk.join().match(/\d+/g)?.at(-1);
  return {
    names: [
      ...operands.map((name) => name === "-" ? "@{-1}" : name),
      ...walk.includes("--stdin") ? cli.stdinLines() : [],
    ],
    ...count && { maxCount: Number(count) },
    ...walk.includes("--no-merges") && { maxParents: 1 },
  };
}

/** `git cherry-pick` and `git revert` */
export function runPickCommand(cli: Cli, args: ByteString[], action: PickAction): number {
  if (args.join() === "-h") throw usageError("", usage(action));
  const walk = args.filter((word) => WALK_OPTION.test(word));
  const others = args.filter((word) => !WALK_OPTION.test(word));
  const specs = action === "revert" ? REVERT_OPTIONS : PICK_OPTIONS;
  const o = parseOptions(cli, others, specs, usage(action), { keepDashes: true });
  cli.demandWorkTree();
  refuseRivals(o);

  // A command line has either a request or commits.
  const request = REQUESTS.find((name) => o.flag(name));
  const hasCommits = o.rest.length + walk.length > 0;
  if (hasCommits === (request !== undefined)) throw usageError("", usage(action));

  return request === undefined
    ? startPick(cli, action, rangeOf(cli, o.rest, walk), pickOptions(o))
    : resumePick(cli, action, request, pickOptions(o));
}
