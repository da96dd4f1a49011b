/** Copies Git repositories while they are pushed to and packed. */
import { existsSync } from "node:fs";
import { join } from "@std/path";
import { copyFolder } from "../../stack/copy.ts";

/** Locks, and what a push that is under way or was killed has received. */
const TEMPORARY = /^objects\/(?:.*\/)?tmp_|\.lock$/;

const isRef = (path: string): boolean => path.startsWith("refs/");
const isObject = (path: string): boolean => path.startsWith("objects/");
const isPack = (path: string): boolean => path.startsWith("objects/pack/");

/** Copies all repositories below a folder, and what lies beside them, into another that is empty. */
export async function copyRepositories(from: string, to: string): Promise<void> {
  const repositories: string[] = [];
  await copyFolder(from, to, (path, { isDirectory }) => {
    const isRepository = isDirectory &&
      ["HEAD", "objects", "refs"].every((name) => existsSync(join(from, path, name)));
    if (isRepository) repositories.push(path);
    return !isRepository;
  });
  for (const path of repositories) await copyRepository(join(from, path), join(to, path));
}

/**
 * Refs come first, then what they lead to: a push under way is there whole or not at all. Loose refs and
 * objects come before packed ones, as packing moves them that way. Git replaces its files and never
 * changes them, so links do.
 */
async function copyRepository(from: string, to: string): Promise<void> {
  await Deno.mkdir(join(to, "objects", "pack"), { recursive: true });
  const copy = (includes: (path: string) => boolean): Promise<void> =>
    copyFolder(
      from,
      to,
      (path, entry) => !TEMPORARY.test(path) && (entry.isDirectory || includes(path)),
    );
  await copy(isRef);
  await copy((path) => !isRef(path) && !isObject(path));
  await copy((path) => isObject(path) && !isPack(path));
  // A pack that another replaces meanwhile is in the next round under its new name.
  const seen = new Set<string>();
  for (let before = -1; seen.size > before;) {
    before = seen.size;
    await copy((path) => {
      if (!isPack(path) || seen.has(path)) return false;
      seen.add(path);
      return true;
    });
  }
  await removeHalfPacks(join(to, "objects", "pack"));
}

/** Removes indexes whose pack had gone before it was copied. */
async function removeHalfPacks(folder: string): Promise<void> {
  const names = new Set(await Array.fromAsync(Deno.readDir(folder), ({ name }) => name));
  for (const name of names) {
    const stem = /^(pack-[0-9a-f]+)\.(?:idx|rev|bitmap|keep)$/.exec(name)?.[1];
    if (stem !== undefined && !names.has(`${stem}.pack`)) await Deno.remove(join(folder, name));
  }
}
