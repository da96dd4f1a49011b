/**
 * A program's names, paths and dates, in the form that the verbs take.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { baseName } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { localZone } from "../text/date.ts";

/** A name as a byte string. It may not pass for an option of a hook or of `ssh`. */
export function nameOf(text: string): ByteString {
  if (/^(-|$)/.test(text)) throw new GitError("invalid", `'${text}' is not a valid name`);
  return encodeText(text);
}

/** Fails if a revision or a range uses a name that is both a branch and a tag of another commit. */
export function refuseAmbiguous({ repo: { refs, objects } }: Context, revision: string): void {
  const [range] = encodeText(revision).split(":", 1);
  for (const end of range!.split(/\.{2,3}/)) {
    const name = end.replace(/^\^/, "").replace(/(?:[~^]|@\{).*/s, "");
    const [branch, tag] = [`refs/heads/${name}`, `refs/tags/${name}`];
    if (name === "HEAD" || /^[0-9a-f]{40,}$/.test(name) || !isRefName(tag)) continue;

    const tagged = refs.id(tag);
    const tip = tagged && refs.id(branch);
    if (tagged !== undefined && tip !== undefined && peelTo(objects, tagged, "any") !== tip) {
      refuse("invalid", `'${name}' is both a branch and a tag. Write '${branch}' or '${tag}'.`);
    }
  }
}

/** A revision as a byte string. Fails if it is ambiguous. */
export function revisionOf(context: Context, revision: string): ByteString {
  refuseAmbiguous(context, revision);
  return nameOf(revision);
}

/** Whether a revision names the current branch, and that has no commit yet. */
export function isUnborn(context: Context, revision: string): boolean {
  const { repo } = context;
  const name = encodeText(revision);
  const branch = repo.headBranch();
  const isCurrent = name === "HEAD" || branch === name || branch === `refs/heads/${name}`;
  // A tag may have the branch's name.
  return isCurrent && repo.head() === undefined && context.tryRevision(name) === undefined;
}

/** The id that a revision means. */
export function idOf(context: Context, revision: string): ObjectId {
  refuseAmbiguous(context, revision);
  return context.tryRevision(nameOf(revision)) ??
    refuse("not_found", `unknown revision '${encodeText(revision)}'`);
}

/** The id that a revision means. As in `git rev-parse`, the object need not be there. */
export function uncheckedIdOf(context: Context, revision: string): ObjectId {
  refuseAmbiguous(context, revision);
  context.checksRevisions = false;
  const id = context.tryRevision(nameOf(revision));
  context.checksRevisions = true;
  return id ?? idOf(context, revision);
}

/** The files that Windows leaves in folders. */
const STRAY_FILE = /^(?:desktop\.ini|thumbs\.db)$/i;

/** The names of the refs below a prefix. Throws `GitError` ("corrupt") if one is damaged. */
export function refNames(context: Context, prefix: ByteString): string[] {
  const entries = context.repo.refs.list(prefix);
  // A symbolic ref to nothing is not damage.
  const damaged = entries.find(({ name, broken, symbolic }) =>
    broken && symbolic === undefined && isRefName(name) && !STRAY_FILE.test(baseName(name))
  );
  if (damaged !== undefined) {
    const remedy = "Set it with 'git update-ref', or delete its file";
    refuse("corrupt", `The ref '${damaged.name}' is damaged. ${remedy}.`);
  }

  return entries.filter(({ broken }) => !broken)
    .map(({ name }) => decodeText(name.slice(prefix.length)));
}

/** Pathspecs in which no character is a wildcard. */
export function literal(paths: readonly string[]): ByteString[] {
  return paths.map((path) => `:(literal)${encodeText(path)}`);
}

/** Whether a filter is a pattern. Names such as `[id].ts` and `Why?.md` are too common for that. */
export function hasWildcard(path: string): boolean {
  return path.includes("*");
}

/** The pathspecs of a read, in which a path with `*` is one of Git's patterns. */
export function filters(paths: readonly string[]): ByteString[] {
  return paths.flatMap((path) => hasWildcard(path) ? `:(top)${storedPath(path)}` : literal([path]));
}

/** A path as trees spell it, without empty parts and `.`. The top is the empty string. */
export function storedPath(path: string): ByteString {
  return encodeText(path).split("/").filter((name) => name !== "" && name !== ".").join("/");
}

/** A moment in the form of a signature, by default in the local time zone. */
export function dateOf(date: Date, zone?: string): ByteString {
  const seconds = Math.floor(date.getTime() / 1000);
  return `@${seconds} ${zone ?? localZone(seconds)}`;
}
