/**
 * The lists of refs and packs that a plain file server needs (git-update-server-info).
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import {
  directoryName,
  listDirectory,
  makeDirectories,
  readTextIfAny,
  writeFileAtomically,
} from "../_files.ts";
import { peelTo } from "../objects/object_store.ts";
import type { Repository } from "../repository.ts";

/** Writes the lists that have changed, or both with `force`. */
export function writeServerInfo(
  { refs, objects, paths }: Repository,
  { force = false }: { force?: boolean } = {},
): void {
  const update = (path: ByteString, lines: ByteString[]): void => {
    makeDirectories(directoryName(path));
    if (force || readTextIfAny(path) !== joinLines(lines)) {
      writeFileAtomically(path, joinLines(lines));
    }
  };

  const tips = refs.list().filter(({ broken }) => !broken).flatMap(({ id, name }) => {
    const peeled = peelTo(objects, id, "any") ?? id;
    return [`${id}\t${name}`, ...(peeled === id ? [] : [`${peeled}\t${name}^{}`])];
  });
  update(`${paths.commonDir}/info/refs`, tips);

  const packs = listDirectory(`${objects.directory}/pack`)
    .filter(({ name }) => name.endsWith(".pack")).map(({ name }) => `P ${name}`);
  update(`${objects.directory}/info/packs`, [...packs.sort(), ""]);
}
