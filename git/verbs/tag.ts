/**
 * Creating and deleting tags.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { deleteRef } from "./branch.ts";
import { type Context, die, Exit } from "./context.ts";
import { cleanupMessage, commentCharacter } from "./_message.ts";
import { signText } from "./_signing.ts";
import { formatDate } from "../date.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { formatTag, isObjectType, parseSignature } from "../objects/objects.ts";
import { subjectOf } from "../pretty.ts";
import { isRefName } from "../refs/ref_name.ts";

/** The options of git-tag, by their long names. One that is left out follows the settings. */
export interface TagOptions {
  annotate?: boolean | undefined;
  cleanup?: ByteString | undefined;
  createReflog?: boolean | undefined;
  edit?: boolean | undefined;
  file?: ByteString | undefined;
  force?: boolean | undefined;
  localUser?: ByteString | undefined;
  message?: readonly ByteString[] | undefined;
  sign?: boolean | undefined;
}

/** Deletes tags; returns the exit code. */
export function deleteTags(context: Context, names: ByteString[]): number {
  const { repo } = context;
  let failed = 0;
  for (const name of names) {
    const id = repo.refs.id(`refs/tags/${name}`);
    if (id === undefined) {
      failed = context.error(`There is no tag '${name}'`);
      continue;
    }
    if (!deleteRef(context, `refs/tags/${name}`)) failed = 1;
    else context.out(`Deleted tag '${name}' (was ${context.abbrev(id)})\n`);
  }
  return failed;
}

function reflogMessage(context: Context, id: ObjectId): ByteString {
  const { objects } = context.repo;
  const type = objects.describe(id)?.type;
  const what = (): ByteString => {
    if (type !== "commit") return `${type === "tag" ? "other tag" : type ?? "unknown"} object`;
    const commit = readCommit(objects, id);
    const { time } = parseSignature(commit.committer);
    return `${subjectOf(commit.message)}, ${formatDate(time, "+0000", { type: "short" })}`;
  };
  const action = context.env.get("GIT_REFLOG_ACTION") ?? `tag: tagging ${context.abbrev(id)}`;
  return `${action} (${what()})`;
}

/** Tags a revision; returns the exit code. */
export function makeTag(
  context: Context,
  name: ByteString,
  target: ByteString,
  options: TagOptions,
): number {
  const { repo } = context;
  const style = styleOf(context, options);
  const id = context.tryRevision(target) ?? die(`Cannot find an object named '${target}'`);

  const ref = `refs/tags/${name}`;
  if (name.startsWith("-") || name === "HEAD" || !isRefName(ref)) {
    die(`'${name}' is not allowed as the name of a tag`);
  }
  const replaced = repo.refs.id(ref);
  if (replaced !== undefined && !options.force) {
    die(`The tag '${name}' already exists; pass -f to move it`);
  }

  const newId = style === undefined ? id : annotate(context, { name, target, id, replaced }, style);
  repo.refs.update({
    name: ref,
    newId,
    oldId: replaced ?? repo.algorithm.zero,
    message: reflogMessage(context, id),
    createReflog: options.createReflog === true,
  });

  if (replaced !== undefined && replaced !== newId) {
    context.out(`Updated tag '${name}' (was ${context.abbrev(replaced)})\n`);
  }
  return 0;
}

/** The tag that is being made. */
interface NewTag {
  readonly name: ByteString;
  /** The tagged object, as the user named it. */
  readonly target: ByteString;
  readonly id: ObjectId;
  /** The value of the tag until now. */
  readonly replaced: ObjectId | undefined;
}

/** The way in which an annotated tag gets its message and its signature. */
interface Style {
  /** The text of `-m` or `-F`. */
  readonly given: ByteString | undefined;
  readonly edits: boolean;
  readonly cleanup: ByteString;
  readonly signs: boolean;
  readonly key: ByteString | undefined;
}

const CLEANUP_MODES = ["strip", "whitespace", "verbatim"];

/** Reads the options and the settings. Returns `undefined` for a lightweight tag. */
function styleOf(context: Context, options: TagOptions): Style | undefined {
  const { config } = context;
  const { message = [], file, cleanup = "strip", localUser: key } = options;
  if (message.length > 0 && file !== undefined) die("Cannot combine -F with -m");
  if (!CLEANUP_MODES.includes(cleanup)) {
    die(`The cleanup mode must be strip, whitespace or verbatim, not '${cleanup}'`);
  }

  const paragraphs = file === undefined ? message : [context.readArgument(file)];
  const given = paragraphs.length > 0 ? paragraphs.join("\n\n") : undefined;
  // `tag.forceSignAnnotated` yields to an explicit `--annotate`; `tag.gpgSign` does not.
  const isImplied = given !== undefined && !options.annotate;
  const signs = key !== undefined || (options.sign ?? config.bool("tag.gpgsign") ?? false) ||
    (isImplied && config.bool("tag.forcesignannotated") === true);

  if (!signs && !options.annotate && given === undefined) return undefined;
  return { given, edits: given === undefined || options.edit === true, cleanup, signs, key };
}

/** Stores a tag object, and returns its id. */
function annotate(context: Context, tag: NewTag, style: Style): ObjectId {
  const { objects } = context.repo;
  const type = objects.describe(tag.id)?.type;
  if (type === undefined || !isObjectType(type)) die("Cannot tag an object of an unknown type");
  if (type === "tag") {
    context.advise(
      "nestedTag",
      "The new tag points to another tag. To point it to that tag's object instead:\n" +
        `git tag -f ${tag.name} ${tag.target}^{}\n` +
        "Set advice.nestedTag to false to hide this hint.",
    );
  }

  const tagger = context.ident("committer");
  const draft = style.edits ? context.gitPath("TAG_EDITMSG") : undefined;
  const text = draft === undefined ? style.given! : editMessage(context, draft, tag, style);
  const message = cleanupMessage(text, style.cleanup, commentCharacter(context));
  if (message === "" && style.given === undefined) {
    die("No tag was made, because the message is empty");
  }

  const unsigned = formatTag({ object: tag.id, type, tag: tag.name, tagger, message });
  const id = objects.write("tag", style.signs ? signed(context, unsigned, style, draft) : unsigned);
  if (draft !== undefined) removeFile(draft);
  return id;
}

/** Lets the user write the message in the file `draft`, and returns it uncleaned. */
function editMessage(context: Context, draft: ByteString, tag: NewTag, style: Style): ByteString {
  const comment = commentCharacter(context);
  const fate = style.cleanup === "strip" ? "are left out" : "stay in the message, so delete these";
  const instructions = `\n${comment}\n${comment} Describe the tag ${tag.name} above.\n` +
    `${comment} Lines that begin with '${comment}' ${fate}.\n`;
  const earlier = tag.replaced === undefined ? undefined : tagBody(context, tag.replaced);
  writeFile(draft, style.given ?? earlier ?? instructions);

  try {
    context.edit(draft);
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    throw new Exit(1, `${error.text}To tag without an editor, pass -m MESSAGE or -F FILE.\n`);
  }
  return readTextIfAny(draft) ?? "";
}

/** Appends a signature. A failure says where the edited message can be found. */
function signed(context: Context, tag: Uint8Array, { key }: Style, draft?: ByteString): Uint8Array {
  const text = toByteString(tag);
  try {
    return fromByteString(text + signText(context, text, key));
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    const rescue = draft === undefined ? "" : `Your message is kept in ${draft}\n`;
    throw new Exit(128, `${error.text}error: No tag was made\n${rescue}`);
  }
}

/** The message of an annotated tag without its signature; "" for anything else. */
function tagBody(context: Context, id: ObjectId): ByteString {
  const object = context.repo.objects.read(id);
  if (object?.type !== "tag") return "";
  const text = toByteString(object.data);
  const at = text.indexOf("\n\n");
  if (at < 0) return "";
  const body = text.slice(at + 2);
  const signature = body.search(/^-----BEGIN (PGP|SSH|SIGNED) /m);
  return signature < 0 ? body : body.slice(0, signature);
}
