/**
 * `git range-diff`: compares two versions of a series of commits.
 *
 * @module
 */
import { type ByteString, fromByteString, splitLines, trimSpaceStart } from "../_bytes.ts";
import { formatHunks } from "../diff/diff_format.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { subjectOf } from "../history/message_parts.ts";
import { walkCommits } from "../rev_list.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import {
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  usageError,
} from "../verbs/option_parser.ts";
import { excludedCommits, startingCommits } from "./_walk.ts";

const USAGE = "git range-diff [options] OLD_RANGE NEW_RANGE\n" +
  "       git range-diff [options] (OLD...NEW | BASE OLD NEW)";

interface Patch {
  id: ObjectId;
  number: number;
  subject: ByteString;
  head: ByteString;
  diff: ByteString;
  partner?: Patch;
}

/** A file's patch without what changes when a commit is moved: ids and line numbers. */
function fileSection(cli: Cli, diff: DiffOutput, pair: DiffPair): ByteString {
  const { old, new: { path, mode }, status } = pair;
  const title = status === "R"
    ? `${old.path} => ${path}`
    : `${path}${{ A: " (new)", D: " (deleted)" }[status] ?? ""}`;
  const modes = old.mode && mode && old.mode !== mode
    ? ` (mode change ${old.mode.toString(8)} => ${mode.toString(8)})`
    : "";
  const hunks = /^(@@|Binary) [^]*/m.exec(diff.show(cli, [pair], false))?.[0] ?? "";
  return `\n ## ${title}${modes} ##\n${
    hunks.replace(/^@@ .*? @@(.*)/gm, (_, heading) => heading ? `@@ ${path}:${heading}` : "@@")
      .replace(/^[\\B]/gm, " $&")
  }`;
}

function readSeries(cli: Cli, range: ByteString, pathspec: Pathspec): Patch[] {
  const { objects } = cli.repo;
  const revs = parseRevs(cli, [range, "--"]);
  if (revs.exclude.length === 0) {
    throw usageError(`fatal: Expected a range such as A..B, not '${range}'`, USAGE);
  }
  const { diff } = parseDiffOptions(cli, ["-p", "-M", "--no-color", "--no-prefix"]);
  return Array.from(
    walkCommits(objects, {
      include: startingCommits(cli, revs),
      exclude: excludedCommits(cli, revs),
      maxParents: 1,
      order: "date",
      reverse: true,
      pathspec: pathspec.empty ? undefined : pathspec,
    }),
    ({ id }, i) => {
      const { author, message, parents, tree } = readCommit(objects, id);
      const pairs = diff.process(
        cli,
        diffTrees(objects, cli.treeOf(parents[0]), tree, { pathspec }),
      );
      return {
        id,
        number: i + 1,
        subject: subjectOf(message),
        head: ` ## Metadata ##\nAuthor: ${author.replace(/>.*/, ">")}\n\n ## Commit message ##\n${
          message.replace(/^(?=.)/gm, "    ")
        }`,
        diff: pairs.map((pair) => fileSection(cli, diff, pair)).join(""),
      };
    },
  );
}

/** The title that a line gives to those below it: that of a section, or of an inner hunk. */
function sectionTitle(line: ByteString): ByteString | undefined {
  const text = line.split(/[\r\n]/, 1)[0]!;
  const end = text.lastIndexOf(" ##");
  if (text.startsWith(" ## ") && end >= " ## ".length) return text.slice(" ## ".length, end);

  const marker = text.indexOf("@@ ");
  return marker === 0 || marker === 1 ? text.slice(marker + "@@ ".length) : undefined;
}

function difference(before: ByteString, after: ByteString): ByteString {
  return formatHunks(fromByteString(before), fromByteString(after), {
    indentHeuristic: true,
    heading: sectionTitle,
  });
}

/** Pairs commits, the most alike first, where that is shorter than a deletion and a creation. */
function pairUp(before: Patch[], after: Patch[], creationFactor: number): void {
  const size = (text: ByteString) => splitLines(trimSpaceStart(text)).length;
  const candidates = before.flatMap((a) =>
    after.map((b) => ({ a, b, cost: size(difference(a.diff.slice(1), b.diff.slice(1))) }))
  );
  for (const { a, b, cost } of candidates.sort((x, y) => x.cost - y.cost)) {
    if (
      !a.partner && !b.partner &&
      cost <= Math.floor(size(a.diff) * creationFactor) + Math.floor(size(b.diff) * creationFactor)
    ) [a.partner, b.partner] = [b, a];
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["creation-factor"], kind: "number" },
  { names: ["left-only"] },
  { names: ["right-only"] },
  { names: ["s", "no-patch"] },
  { names: ["color"], kind: "optional", unread: "harmless" },
  { names: ["dual-color"], unread: "harmless" },
  { names: ["notes"], kind: "optional", unread: "refused" },
];

/** `git range-diff` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  refuseTogether(o, "left-only", "right-only");
  const pathspec = makePathspec(cli, o.dashes < 0 ? [] : o.rest.splice(o.dashes));
  const [x = "", y, z] = o.rest, tips = x.split("...");
  const ranges = z
    ? [`${x}..${y}`, `${x}..${z}`]
    : y
    ? [x, y]
    : tips.length === 2
    ? [tips.toReversed().join(".."), tips.join("..")]
    : [];
  const [before, after] = ranges.map((range) => readSeries(cli, range, pathspec));
  if (!before || !after) throw usageError("fatal: Name the two ranges to compare", USAGE);
  pairUp(before, after, Number(o.text("creation-factor") ?? 60) / 100);
  const width = String(Math.max(before.length, after.length) + 1).length;
  const side = (patch?: Patch) =>
    `${String(patch?.number ?? "-").padStart(width)}:  ${
      patch ? cli.abbrev(patch.id) : "-".repeat(cli.abbrevLength)
    }`;
  const show = (a?: Patch, b?: Patch): void => {
    if ((!a && o.flag("left-only")) || (!b && o.flag("right-only"))) return;
    const text = a && b ? difference(a.head + a.diff, b.head + b.diff) : "";
    cli.out(
      `${side(a)} ${!a ? ">" : !b ? "<" : text === "" ? "=" : "!"} ${side(b)} ${
        (a ?? b)!.subject
      }\n`,
    );
    if (!o.flag("no-patch")) {
      for (const line of splitLines(text)) cli.out(`    ${line.replace(/^@@ .*? @@/, "@@")}`);
    }
  };
  // In the new order; a dropped commit comes once all before it were shown.
  for (let shown = 0; shown <= after.length; shown++) {
    while (before.length > 0 && (before[0]!.partner?.number ?? 0) <= shown) {
      const old = before.shift()!;
      if (!old.partner) show(old);
    }
    if (shown < after.length) show(after[shown]!.partner, after[shown]);
  }
  return 0;
}
