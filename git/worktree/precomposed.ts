/**
 * `core.precomposeUnicode`. On macOS, a file that is tracked as `é` may be listed or typed as `e` and
 * an accent, and both spellings reach it. As in Git, the setting has no effect on other systems.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import type { GitIndex } from "../index_file.ts";
import type { Repository } from "../repository.ts";

/** macOS leaves the other characters as they are, although Unicode would replace some. */
const COMPOSABLE = /[^\u2000-\u2fff\uf900-\ufaff\u{2f800}-\u{2faff}]+/gu;

/** Whether names are composed in a repository. */
export function precomposes({ config }: Repository): boolean {
  return Deno.build.os === "darwin" && config.bool("core.precomposeunicode", false);
}

function composed(name: ByteString): ByteString {
  const text = decodeText(name);
  if (text === name || encodeText(text) !== name) return name;
  return encodeText(text.replace(COMPOSABLE, (run) => run.normalize("NFC")));
}

/** Composes a path below `folder`, except for the names that the index has in their given spelling. */
export function precompose(index: GitIndex, folder: ByteString, path: ByteString): ByteString {
  if (composed(path) === path) return path;

  const names: ByteString[] = [];
  for (const name of path.split("/")) {
    const full = folder + [...names, name].join("/");
    names.push(index.hasPath(full) || index.hasDirectory(full) ? name : composed(name));
  }
  return names.join("/");
}

/** Returns the current folder and the paths that were typed in it, as the index spells them. */
export function spellPaths(
  repository: Repository,
  prefix: ByteString,
  paths: readonly ByteString[],
): { prefix: ByteString; paths: readonly ByteString[] } {
  const needsChange = precomposes(repository) &&
    [prefix, ...paths].some((path) => composed(path) !== path);
  if (!needsChange) return { prefix, paths };

  const index = repository.readIndex();
  const folder = precompose(index, "", prefix);
  return { prefix: folder, paths: paths.map((path) => precompose(index, folder, path)) };
}
