/**
 * The settings that change what a check of objects reports: `fsck.*`, `fetch.fsck.*` and `receive.fsck.*`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { expandHome } from "../config.ts";
import { GitError } from "../errors.ts";
import type { Repository } from "../repository.ts";
import type { FsckSeverity, ObjectCheckerOptions } from "./fsck.ts";
import type { ObjectId } from "./hash_algorithm.ts";

/** The names of the problems that Git knows, as git-fsck lists them. */
const PROBLEMS = new Set(
  [
    "badDate",
    "badDateOverflow",
    "badEmail",
    "badFilemode",
    "badName",
    "badObjectSha1",
    "badParentSha1",
    "badTagName",
    "badTimezone",
    "badTree",
    "badTreeSha1",
    "badType",
    "duplicateEntries",
    "emptyName",
    "extraHeaderEntry",
    "fullPathname",
    "gitattributesBlob",
    "gitattributesLarge",
    "gitattributesLineLength",
    "gitattributesMissing",
    "gitattributesSymlink",
    "gitignoreSymlink",
    "gitmodulesBlob",
    "gitmodulesLarge",
    "gitmodulesMissing",
    "gitmodulesName",
    "gitmodulesParse",
    "gitmodulesPath",
    "gitmodulesSymlink",
    "gitmodulesUpdate",
    "gitmodulesUrl",
    "hasDot",
    "hasDotdot",
    "hasDotgit",
    "mailmapSymlink",
    "missingAuthor",
    "missingCommitter",
    "missingEmail",
    "missingNameBeforeEmail",
    "missingObject",
    "missingSpaceBeforeDate",
    "missingSpaceBeforeEmail",
    "missingTag",
    "missingTagEntry",
    "missingTaggerEntry",
    "missingTree",
    "missingType",
    "missingTypeEntry",
    "multipleAuthors",
    "nulInCommit",
    "nulInHeader",
    "nullSha1",
    "treeNotSorted",
    "unknownType",
    "unterminatedHeader",
    "zeroPaddedDate",
    "zeroPaddedFilemode",
    // Only later Gits check for these, and they may share their settings with us.
    "badGpgsig",
    "badHeaderContinuation",
    "badHeadTarget",
    "badPackedRefEntry",
    "badPackedRefHeader",
    "badReferentName",
    "badReftableTableName",
    "badRefContent",
    "badRefFiletype",
    "badRefName",
    "badRefOid",
    "emptyPackedRefsFile",
    "largePathname",
    "packedRefEntryNotTerminated",
    "packedRefUnsorted",
    "refMissingNewline",
    "symlinkRef",
    "symrefTargetIsNotARef",
    "trailingRefContent",
  ].map((name) => name.toLowerCase()),
);

/** Reads the severities and the list of objects to skip. Only `fsck` itself fails for an unknown problem. */
export function checkerSettings(
  { config, environment }: Repository,
  section: "fsck" | "fetch.fsck" | "receive.fsck",
): ObjectCheckerOptions {
  const severities = new Map<string, FsckSeverity>();
  const skip = new Set<ObjectId>();
  for (const { key, value } of config.entries) {
    if (!key.startsWith(`${section}.`) || value === undefined) continue;
    const name = key.slice(section.length + 1);
    if (name === "skiplist") {
      for (const id of readSkipList(expandHome(value, environment.get("HOME")))) skip.add(id);
    } else if (!PROBLEMS.has(name)) {
      if (section === "fsck") throw new GitError("invalid", `There is no check named '${name}'`);
    } else if (value === "error" || value === "warn" || value === "ignore") {
      severities.set(name, value);
    } else {throw new GitError(
        "invalid",
        `A check's severity must be error, warn or ignore, not '${value}'`,
      );}
  }
  return { severities, skip };
}

function readSkipList(path: ByteString): ObjectId[] {
  const text = readTextIfAny(path);
  if (text === undefined) {
    throw new GitError("not_found", `Cannot read the list of objects to skip, ${path}`);
  }
  const ids = text.split("\n").map((line) => line.replace(/#.*/, "").trim()).filter(Boolean);
  const invalid = ids.find((id) => !/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/i.test(id));
  if (invalid !== undefined) {
    throw new GitError(
      "invalid",
      `The list of objects to skip has '${invalid}', which is not a full object ID`,
    );
  }
  return ids.map((id) => id.toLowerCase());
}
