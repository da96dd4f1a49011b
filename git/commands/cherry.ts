/**
 * `git cherry`: which commits have an equivalent upstream.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { patchId } from "../diff/patch_id.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { subjectOf } from "../history/message_parts.ts";
import { walkCommits } from "../rev_list.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** The commits without merges that one commit reaches and others do not, oldest first. */
function commitsOnly(cli: Cli, tip: ObjectId, ...exclude: ObjectId[]): ObjectId[] {
  return Array.from(
    walkCommits(cli.repo.objects, { include: [tip], exclude, maxParents: 1, reverse: true }),
    ({ id }) => id,
  );
}

/** `git cherry` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["v", "verbose"] }, { names: ["abbrev"], kind: "optional" }],
    "git cherry [-v] [UPSTREAM [BRANCH [SINCE]]]",
  );
  const { objects } = cli.repo;
  const commit = (name: ByteString) =>
    cli.tryCommit(name) ?? die(`Cannot find a commit named '${name}'`);
  const upstream = commit(o.rest[0] ?? "@{upstream}"), head = commit(o.rest[1] ?? "HEAD");
  const applied = new Set(commitsOnly(cli, upstream, head).map((id) => patchId(objects, id)));
  for (const id of commitsOnly(cli, head, upstream, ...o.rest.slice(2).map(commit))) {
    const name = o.flag("abbrev") ? cli.abbrev(id, Number(o.text("abbrev")) || undefined) : id;
    cli.out(
      `${applied.has(patchId(objects, id)) ? "-" : "+"} ${name}${
        o.flag("verbose") ? ` ${subjectOf(readCommit(objects, id).message)}` : ""
      }\n`,
    );
  }
  return 0;
}
