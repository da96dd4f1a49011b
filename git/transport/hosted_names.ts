/**
 * The names under which a host serves its repositories.
 *
 * @module
 */
import { decodeText, encodeText } from "../_bytes.ts";
import { listDirectory } from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";

/** The longest path of a repository below the root. */
const MAX_NAME_LENGTH = 1000;
const MAX_PART_BYTES = 200;
/** A part that is hidden, passes for an option or a lock, or cannot be a file on every system. */
const UNFIT_PART = /^[. -]|^$| $|\.lock$|[\p{Cc}\p{Cs}\ufffd\\:<>"|?*]/u;
/** Most directories that are searched for the list of repositories. */
const MAX_LISTED = 10_000;

/** Whether a path below the root can name a repository. */
export function isHostedName(name: string): boolean {
  const isFit = (part: string) =>
    !UNFIT_PART.test(part) && encodeText(part).length <= MAX_PART_BYTES;
  return name.length <= MAX_NAME_LENGTH && name.split("/").every(isFit);
}

/** Yields the names of the repositories below a root, one directory at a time. */
export function* hostedNames(root: string): Generator<string[]> {
  const queue = [""];
  for (let at = 0; at < Math.min(queue.length, MAX_LISTED); at++) {
    const names: string[] = [];
    for (const entry of listDirectory(encodeText(`${root}/${queue[at]}`))) {
      const name = queue[at] + decodeText(entry.name);
      if (!entry.isDirectory || !isHostedName(name)) continue;

      const isRepository = ["", "/.git"]
        .some((end) => holdsRepository(encodeText(`${root}/${name}${end}`)));
      if (isRepository) names.push(name);
      else queue.push(`${name}/`);
    }
    yield names;
  }
}
