/**
 * `git show`: shows commits, tags, trees and blobs.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { currentTime, formatDate } from "../date.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readTag, readTree } from "../objects/object_store.ts";
import { isTreeMode, parseSignature } from "../objects/objects.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { CommitPrinter } from "./_commit_printer.ts";
import { dateMode, namesNothing } from "./_revision_arguments.ts";
import { logSettings, printHistory } from "./_show_log.ts";
import { run as lsTree } from "./ls_tree.ts";

/** `git show` */
export function run(cli: Cli, args: ByteString[]): number {
  const { revs, settings, diff } = logSettings(cli, args);
  if (settings.walk.firstParent) diff.firstParentMerges();
  else if (diff.impliedPatches === undefined) diff.combined = "cc";
  if (settings.graph) die("Cannot combine --no-walk with --graph");
  if (!diff.given && !diff.quiet) diff.patch = diff.given = true;
  const store = cli.repo.objects;
  const names = namesNothing(revs)
    ? [{ name: "HEAD", id: cli.revision("HEAD"), negative: false }]
    : revs.names;
  if (namesNothing(revs)) revs.include = names;
  if (settings.maxCount >= 0 || names.some((name) => name.negative)) {
    return printHistory(cli, revs, settings, diff, true);
  }
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const tree = new CommitPrinter(cli, settings, diff, {
    pathspec,
    verbose: true,
    always: diff.pickaxe === undefined && diff.filter === undefined,
    diff: true,
    showRoot: settings.showRoot ?? true,
  });
  let between = false;
  const colors = diff.colors(cli);
  for (const { name, id: start } of names) {
    let id = start;
    for (;;) {
      const object = store.read(id);
      if (object === undefined) die(`Cannot find an object named '${name}'`);
      if (object.type === "blob") cli.out(object.data);
      else if (object.type === "tree") {
        if (between || tree.shownOne) cli.out("\n");
        cli.out(`${colors.diff("commit")}tree ${name}${colors.reset}\n\n`);
        const out: ByteString[] = [];
        const previous = cli.capture;
        cli.capture = (data) => void out.push(toByteString(data));
        lsTree(cli, ["--name-only", "--full-tree", id]);
        cli.capture = previous;
        const modes = treeModes(cli, id);
        cli.out(
          out.join("").split("\n").filter((line) => line !== "").map((line) =>
            modes.has(line) ? `${line}/\n` : `${line}\n`
          ).join(""),
        );
        between = true;
      } else if (object.type === "tag") {
        const tag = readTag(store, id);
        if (between || tree.shownOne) cli.out("\n");
        const who = parseSignature(tag.tagger);
        cli.out(
          `${colors.diff("commit")}tag ${tag.tag}${colors.reset}\n${
            tag.tagger === "" ? "" : `Tagger: ${who.name} <${who.email}>\nDate:   ${
              formatDate(
                who.time,
                who.zone,
                dateMode(cli, settings.date) ?? { type: "default" },
                currentTime(),
              )
            }\n`
          }\n${tag.message}`,
        );
        tree.shownOne = true;
        id = tag.object;
        continue;
      } else {
        const { parents } = commitLinks(store, id);
        tree.graph?.update({ id, parents: [] });
        tree.show({ id, parents });
      }
      break;
    }
  }
  return diff.check && diff.problems ? 2 : 0;
}

function treeModes(cli: Cli, id: ObjectId): Set<ByteString> {
  return new Set(
    readTree(cli.repo.objects, id).filter((entry) => isTreeMode(entry.mode)).map((entry) =>
      entry.name
    ),
  );
}
