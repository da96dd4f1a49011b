/**
 * `git request-pull`: a summary of changes for somebody to pull.
 *
 * @module
 */
import { currentBranch, expandRef } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readTag } from "../objects/object_store.ts";
import { readRemote } from "../transport/remote.ts";
import { nested, outputOf } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

const RULE = `${"-".repeat(64)}\n`;
/** Ends the name under which `ls-remote` lists the object that a tag leads to. */
const PEELED = "^{}";

/** Looks in the output of `ls-remote` for a ref that ends in `short` and leads to `commit`. */
function findPublished(
  listing: ByteString,
  short: ByteString,
  commit: ObjectId,
): { name: ByteString; id: ObjectId } | undefined {
  const advertised = new Map<ByteString, ObjectId>();
  for (const [, id, name] of listing.matchAll(/^(\w+)\t(.+)$/gm)) advertised.set(name!, id!);

  const leadingThere = [...advertised]
    .map(([name, id]) => ({ name, id }))
    .filter(({ name }) => !name.endsWith(PEELED))
    .filter(({ name, id }) => (advertised.get(name + PEELED) ?? id) === commit);
  const named = leadingThere.find(({ name }) => `/${name}`.endsWith(`/${short}`));
  if (named !== undefined) return named;

  // An id can be fetched like a ref if the remote advertises it.
  const isAdvertised = short === commit && leadingThere.length > 0 ||
    leadingThere.some(({ id }) => id === short);
  return isAdvertised ? { name: short, id: short } : undefined;
}

/** `git request-pull` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git request-pull [-p] START URL [END]";
  const o = parseOptions(cli, args, [{ names: ["p"] }], usage);
  const [start, url, end = ""] = o.rest;
  if (start === undefined || url === undefined) {
    cli.out(`usage: ${usage}\n`);
    return 1;
  }
  const { repo } = cli;
  const local = end.split(":")[0] || "HEAD", remote = end.split(":").at(-1)!;
  const [from, head] = [start, local].map((name) =>
    cli.tryCommit(name) ?? die(`Cannot find a commit named '${name}'`, 1)
  );
  const base = mergeBases(repo.objects, from!, [head!])[0] ??
    die(`${start} and ${local} have no common ancestor`, 1);
  const git = (...words: ByteString[]) => outputOf(cli, words);
  const id = cli.revision(local);
  const listing = (await nested(cli, ["ls-remote", url], { capture: "stdout" })).out;
  const published = findPublished(listing, remote || "HEAD", head!);
  const isPublished = published?.id === id;
  if (!isPublished) {
    const [ref] = expandRef(repo, local);
    const full = ref === undefined ? id : repo.refs.resolve(ref.name)!.target;
    const problem = published === undefined
      ? `No ref at ${url} points to ${head}`
      : `At ${url}, ${full} points to another object`;
    cli.err(
      `warn: ${problem}\nwarn: Push '${remote || "HEAD"}' there before you send this request\n`,
    );
  }
  const name = (published?.name.startsWith("refs/tags/") ? published.name : remote).replace(
    /^(refs\/)?(heads\/)?/,
    "",
  );
  const commit = (id: ObjectId) => git("show", "-s", "--format=%H:%n%n  %s (%ci)%n", id);
  cli.out(
    `Please pull the changes since commit ${await commit(base)}` +
      "They are published at this address,\n\n" +
      `  ${readRemote(repo, url).urls[0]} ${name}\n\n` +
      `for you to fetch changes up to ${await commit(head!)}${RULE}`,
  );
  if (id !== head) {
    cli.out(`${readTag(repo.objects, id).message.replace(/^-----BEGIN [^]*/m, "")}\n${RULE}`);
  }
  const branch = local === "HEAD" ? currentBranch(repo) : local;
  const description = cli.config.get(`branch.${branch}.description`);
  if (description !== undefined) {
    cli.out(`About the branch ${branch}:\n\n${description}\n${RULE}`);
  }
  cli.out(
    await git("shortlog", `${from}..${head}`) +
      await git("diff", "-M", "--stat", "--summary", ...o.forward("p"), base, head!),
  );
  return isPublished ? 0 : 1;
}
