/**
 * Converting between the versions that a patch works on and the entries of a tree or an index.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../../_bytes.ts";
import { type IndexEntry, makeEntry } from "../../index_file.ts";
import { readBlob } from "../../objects/object_store.ts";
import { isGitlinkMode } from "../../objects/objects.ts";
import type { Repository } from "../../repository.ts";
import { die } from "../context.ts";
import type { Version } from "./plan.ts";

/** The version that an entry of a tree or of the index stands for in a patch. */
export function storedVersion(
  repo: Repository,
  { id, mode }: Pick<IndexEntry, "id" | "mode">,
): Version {
  return {
    mode,
    get data() {
      return isGitlinkMode(mode)
        ? fromByteString(`Subproject commit ${id}\n`)
        : readBlob(repo.objects, id);
    },
  };
}

/** The inverse of {@linkcode storedVersion}. */
export function storeVersion(
  repo: Repository,
  path: ByteString,
  { data, mode }: Version,
  stage = 0,
): IndexEntry {
  const id = isGitlinkMode(mode)
    ? /^Subproject commit ([0-9a-f]{40,64})/.exec(toByteString(data))?.[1] ??
      die(`Cannot patch the submodule ${path}: the patch names no commit`)
    : repo.objects.write("blob", data);
  return makeEntry(path, mode, id, stage);
}
