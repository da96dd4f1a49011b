/**
 * Creating and deleting tags.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { nativePath, readFileIfAny, writeFile } from "../_files.ts";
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
  const messages = options.message ?? [];
  const file = options.file;
  if (messages.length > 0 && file !== undefined) {
    die("Cannot combine -F with -m");
  }
  let given: ByteString | undefined;
  if (messages.length > 0) given = messages.join("\n\n");
  else if (file !== undefined) {
    given = toByteString(
      file === "-" ? context.readStdin() : readFileIfAny(context.fileArgument(file)) ??
        die(`Cannot read '${file}': the file is missing`),
    );
  }

  const id = context.tryRevision(target);
  if (id === undefined) die(`Cannot find an object named '${target}'`);
  if (name.startsWith("-") || name === "HEAD" || !isRefName(`refs/tags/${name}`)) {
    die(`'${name}' is not allowed as the name of a tag`);
  }
  const full = `refs/tags/${name}`;
  const before = repo.refs.id(full);
  if (before !== undefined && !options.force) {
    die(`The tag '${name}' already exists; pass -f to move it`);
  }
  const cleanup = options.cleanup ?? "strip";
  if (!/^(strip|verbatim|whitespace)$/.test(cleanup)) {
    die(
      "The cleanup mode must be strip, whitespace, verbatim, scissors or default, not " +
        `'${cleanup}'`,
    );
  }
  const message = reflogMessage(context, id);
  let newId = id;
  const { config } = context;
  const key = options.localUser;
  const signs = options.sign ?? (key !== undefined || config.bool("tag.gpgsign", false));
  if (signs || options.annotate || given !== undefined) {
    const signing = signs ||
      (options.sign !== false && !options.annotate && config.bool("tag.forcesignannotated", false));
    newId = writeTag(context, options, { key, name, target, id, given, before, cleanup, signing });
  }
  repo.refs.update({
    name: full,
    newId,
    oldId: before ?? repo.algorithm.zero,
    createReflog: options.createReflog === true,
    message,
  });
  if (before !== undefined && before !== newId) {
    context.out(`Updated tag '${name}' (was ${context.abbrev(before)})\n`);
  }
  return 0;
}

function writeTag(
  context: Context,
  options: TagOptions,
  request: {
    name: ByteString;
    target: ByteString;
    id: ObjectId;
    given: ByteString | undefined;
    before: ObjectId | undefined;
    cleanup: string;
    signing: boolean;
    key: ByteString | undefined;
  },
): ObjectId {
  const { repo } = context;
  const { name, target, id, given, before, cleanup, signing, key } = request;
  const type = repo.objects.describe(id)?.type;
  if (type === undefined || !isObjectType(type)) die("Cannot tag an object of an unknown type");
  if (type === "tag" && context.config.bool("advice.nestedtag", true)) {
    context.err(
      "hint: The new tag points to another tag. To point it to that tag's object instead:\n" +
        `hint: git tag -f ${name} ${target}^{}\n` +
        "hint: Set advice.nestedTag to false to hide this hint.\n",
    );
  }
  const tagger = context.ident("committer");
  const comment = commentCharacter(context, given ?? "");
  let message = given ?? "";
  const editing = given === undefined || options.edit === true;
  const path = `${repo.paths.gitDir}/TAG_EDITMSG`;
  if (editing) {
    const kept = cleanup === "strip"
      ? `Lines that begin with '${comment}' are left out.`
      : `Lines that begin with '${comment}' stay in the message, so delete these.`;
    const template =
      `\n${comment}\n${comment} Describe the tag ${name} above.\n${comment} ${kept}\n`;
    writeFile(
      path,
      given ??
        (before === undefined ? template : tagBody(context, before)),
    );
    try {
      context.edit(path);
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      throw new Exit(1, `${error.text}To commit without an editor, pass -m MESSAGE or -F FILE.\n`);
    }
    message = toByteString(readFileIfAny(path)!);
  }
  message = cleanupMessage(message, cleanup, comment);
  if (given === undefined && message === "") die("No tag was made, because the message is empty");
  // A signature is found only at the start of a line.
  if (signing && /[^\n]$/.test(message)) message += "\n";
  let data = formatTag({ object: id, type, tag: name, tagger, message });
  if (signing) {
    try {
      data = fromByteString(toByteString(data) + signText(context, toByteString(data), key));
    } catch (error) {
      if (!(error instanceof Exit)) throw error;
      throw new Exit(
        128,
        `${error.text}error: No tag was made\n` +
          `${editing ? `Your message is saved in ${path}\n` : ""}`,
      );
    }
  }
  const written = repo.objects.write("tag", data);
  if (editing) Deno.removeSync(nativePath(path));
  return written;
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
