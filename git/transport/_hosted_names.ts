/**
 * The names under which a host serves its repositories.
 *
 * @module
 */
import { encodeText } from "../_bytes.ts";
import { listDirectory } from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";

/** The form of a repository's path below the root. */
export const NAME: RegExp = /^(?:\w[\w. -]{0,199}(?<! )\/)*\w[\w. -]{0,199}(?<! )$/;
/** Most directories that are searched for the list of repositories. */
const MAX_LISTED = 10_000;

/** Yields the names of the repositories below a root, one directory at a time. */
export function* hostedNames(root: string): Generator<string[]> {
  const queue = [""];
  for (let at = 0; at < Math.min(queue.length, MAX_LISTED); at++) {
    const names: string[] = [];
    for (const entry of listDirectory(encodeText(`${root}/${queue[at]}`))) {
      const name = queue[at] + entry.name;
      if (!entry.isDirectory || !NAME.test(name)) continue;

      const isRepository = ["", "/.git"]
        .some((end) => holdsRepository(encodeText(`${root}/${name}${end}`)));
      if (isRepository) names.push(name);
      else queue.push(`${name}/`);
    }
    yield names;
  }
}
