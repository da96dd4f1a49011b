/**
 * `git request-pull`: a summary of changes for somebody to pull.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readTag } from "../objects/object_store.ts";
import { readRemote } from "../transport/remote.ts";
import { nested, outputOf } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

const USAGE = "git request-pull [-p] START URL [END]";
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

/** The work that is offered, as this repository has it. */
interface Offer {
  /** The name of its end, and the commit or tag of that name. */
  readonly name: ByteString;
  readonly id: ObjectId;
  readonly tip: ObjectId;
  readonly start: ObjectId;
  readonly base: ObjectId;
}

function offerOf(cli: Cli, startName: ByteString, name: ByteString): Offer {
  const commitOf = (name: ByteString) =>
    cli.tryCommit(name) ?? die(`Cannot find a commit named '${name}'`, 1);
  const [tip, start] = [commitOf(name), commitOf(startName)];
  const base = mergeBases(cli.repo.objects, start, [tip])[0] ??
    die(`${startName} and ${name} have no common ancestor`, 1);
  return { name, id: cli.revision(name), tip, start, base };
}

/** The author's own words about the work: the tag's message and the branch's description. */
function remarksOn({ repo, config }: Cli, { name, id, tip }: Offer): ByteString[] {
  const branch = name === "HEAD" ? currentBranch(repo) : name;
  const description = config.get(`branch.${branch}.description`);
  return [
    id !== tip && `${readTag(repo.objects, id).message.replace(/^-----BEGIN [^]*/m, "")}\n`,
    description !== undefined && `About the branch ${branch}:\n\n${description}\n`,
  ].filter((remark) => remark !== false);
}

/** The text of the request. Mail robots look for the words in front of the two IDs. */
async function letterFor(
  cli: Cli,
  offer: Offer,
  address: ByteString,
  diffOptions: ByteString[],
): Promise<ByteString> {
  const { base, start, tip } = offer;
  const cite = (id: ObjectId) => outputOf(cli, ["show", "-s", "--format=%H:%n%n  %s (%ci)%n", id]);
  const changes = await outputOf(cli, [
    "diff",
    "-M",
    "--stat",
    "--summary",
    ...diffOptions,
    base,
    tip,
  ]);
  const commits = await outputOf(cli, ["shortlog", `${start}..${tip}`]);

  const opening = `Please pull the changes since commit ${await cite(base)}` +
    `They are published at this address,\n\n  ${address}\n\n` +
    `for you to fetch changes up to ${await cite(tip)}`;
  return [opening, ...remarksOn(cli, offer), commits + changes].join(RULE);
}

/** The arguments for the reader's `git pull`. A tag is marked as such, however it was typed. */
function addressOf(
  { repo }: Cli,
  remote: ByteString,
  typed: ByteString,
  published = "",
): ByteString {
  const tag = /(?<=^refs\/)tags\/.*/s.exec(published)?.[0];
  return `${readRemote(repo, remote).urls[0]} ${tag ?? typed.replace(/^(refs\/)?(heads\/)?/, "")}`;
}

/** `git request-pull` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, [{ names: ["p"] }], USAGE);
  const [start, url, end = ""] = o.rest;
  if (start === undefined || url === undefined) {
    cli.out(`usage: ${USAGE}\n`);
    return 1;
  }

  const [here, there = end] = end.split(":");
  const offer = offerOf(cli, start, here || "HEAD");
  const { out: listing } = await nested(cli, ["ls-remote", url], { capture: "stdout" });
  const published = findPublished(listing, there || "HEAD", offer.tip);
  cli.out(await letterFor(cli, offer, addressOf(cli, url, there, published?.name), o.forward("p")));
  if (published?.id === offer.id) return 0;

  // The warning comes last, where a long request does not scroll it away.
  cli.err(
    `warn: ${url} does not offer ${offer.id} as '${
      there || "HEAD"
    }'; push it before you send this request\n`,
  );
  return 1;
}
