/**
 * `git show`: shows commits, tags, trees and blobs.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { currentTime, formatDate } from "../text/date.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob, readTag, readTree } from "../objects/object_store.ts";
import { isTreeMode, MODE_FILE, parseSignature } from "../objects/objects.ts";
import { quotePath } from "../text/quote.ts";
import { diffDrivers } from "../verbs/diff_drivers.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { dateMode, namesNothing } from "./_revision_arguments.ts";
import { logSettings, printHistory } from "./_show_log.ts";
import type { LogSettings } from "./_log_options.ts";
import { singleCommitFilter } from "./_walk.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

/** An object to show, with the argument that led to it. */
interface Item {
  readonly name: ByteString;
  readonly id: ObjectId;
  readonly type: "blob" | "commit" | "tag" | "tree";
}

/** The object of an argument, and after a tag all that it leads to. */
function itemsOf({ repo: { objects } }: Cli, name: ByteString, first: ObjectId): Item[] {
  const item = (id: ObjectId): Item => ({
    name,
    id,
    type: objects.describe(id)?.type ?? die(`Cannot find an object named '${name}'`),
  });

  const items = [item(first)];
  for (const { id, type } of items) {
    if (type === "tag") items.push(item(readTag(objects, id).object));
  }
  return items;
}

/** The lines about a tag's maker, as detailed as those about an author in the same style. */
function taggerLines(cli: Cli, tagger: ByteString, settings: LogSettings): ByteString {
  const { name, email, time, zone } = parseSignature(tagger);
  const person = `${name} <${email}>`;
  const date = formatDate(
    time,
    zone,
    dateMode(cli, settings.date) ?? { type: "default" },
    currentTime(cli.env),
  );

  return {
    email: `From: ${person}\nDate: ${formatDate(time, zone, { type: "rfc" })}\n`,
    fuller: `Tagger:     ${person}\nTaggerDate: ${date}\n`,
    medium: `Tagger: ${person}\nDate:   ${date}\n`,
    oneline: "",
  }[settings.pretty || "medium"] ?? `Tagger: ${person}\n`;
}

/** The content of a blob. With `--textconv`, one that is named by its path is converted. */
function blobText(cli: Cli, { id, name }: Item, { textconv }: DiffOutput): Uint8Array {
  const data = readBlob(cli.repo.objects, id);
  const path = /^[^:]*:(?:[0-3]:)?(.+)$/s.exec(name)?.[1];
  const driver = textconv && path ? diffDrivers(cli, { external: false })(path) : undefined;
  return driver?.textconv?.({ path: path!, mode: MODE_FILE, id, idKnown: true }, data) ?? data;
}

function viewers(
  cli: Cli,
  printer: CommitPrinter,
  settings: LogSettings,
  diff: DiffOutput,
): Record<Item["type"], (item: Item) => void> {
  const store = cli.repo.objects;
  const seen = new Set<ObjectId>();
  const keep = singleCommitFilter(cli, settings, printer.readWithNotes);
  return {
    blob: (item) => cli.out(blobText(cli, item, diff)),
    commit({ id }) {
      if (!seen.has(id) && keep(id)) printer.show({ id, parents: commitLinks(store, id).parents });
      seen.add(id);
    },
    tag({ id }) {
      const { tag, tagger, message } = readTag(store, id);
      printer.showOther(
        `tag ${tag}`,
        `${tagger && taggerLines(cli, tagger, settings)}\n${message}`,
      );
    },
    tree({ id, name }) {
      const entries = readTree(store, id).map(({ name, mode }) =>
        quotePath(name, cli.config.bool("core.quotepath", true)) + (isTreeMode(mode) ? "/" : "")
      );
      printer.showOther(`tree ${name}`, `\n${joinLines(entries)}`);
    },
  };
}

/** Parses the options of `log`, whose defaults here are `HEAD`, `--patch` and `--cc`. */
function showSettings(cli: Cli, args: ByteString[]): ReturnType<typeof logSettings> {
  const { revs, settings, diff } = logSettings(cli, args);
  const lacksFormat = !diff.given && !diff.quiet;
  const lacksMergeFormat = !settings.walk.firstParent && diff.impliedPatches === undefined;
  Object.assign(
    diff,
    lacksFormat && { patch: true, given: true },
    lacksMergeFormat && { combined: "cc" },
  );
  if (settings.walk.firstParent) diff.diffsMainlineOnly();

  if (settings.graph) die("'git show' draws no graph; use 'git log --graph'");
  if (!namesNothing(revs)) return { revs, settings, diff };

  const names = [{ name: "HEAD", id: cli.revision("HEAD"), negative: false }];
  return { revs: { ...revs, names, include: names }, settings, diff };
}

/** `git show` */
export function run(cli: Cli, args: ByteString[]): number {
  const { revs, settings, diff } = showSettings(cli, args);
  const isRange = settings.maxCount >= 0 || revs.names.some(({ negative }) => negative);
  if (isRange) return printHistory(cli, revs, settings, diff, true);

  refuseUnfollowed("show", settings);
  const items = revs.names.flatMap(({ name, id }) => itemsOf(cli, name, id));
  const printer = new CommitPrinter(cli, settings, diff, {
    source: (id) => items.find((item) => item.id === id)?.name,
    pathspec: revs.paths.length > 0 && !settings.fullDiff
      ? makePathspec(cli, revs.paths)
      : undefined,
    verbose: true,
    always: diff.pickaxe === undefined && diff.filter === undefined,
    diff: true,
    showRoot: settings.showRoot ?? true,
  });

  const view = viewers(cli, printer, settings, diff);
  for (const item of items) view[item.type](item);
  return diff.check && diff.problems ? 2 : 0;
}
