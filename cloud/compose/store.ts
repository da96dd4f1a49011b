/** Chooses where a project is kept: in the user's data folder, or in a `.groundwork` beside its file. */
import { existsSync, mkdtempSync, readdirSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import process from "node:process";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { readOrigin } from "../host/project_index.ts";
import { makeIgnoredFolder, PROJECTS_FOLDER, SPARE_DATA_FOLDER } from "../stack/stack_folder.ts";
import { HOME_VARIABLE, userProjectsFolder } from "../stack/user_folder.ts";

/** Marks a `.groundwork` that was made only because the user's data folder could not be written. */
export const FALLBACK_FILE = "_fallback";

/** The folder of a project's host and data. */
export interface Placement {
  readonly folder: string;
  /** Why it is not in the user's data folder, unless it has always been in the checkout. */
  readonly obstacle?: string;
}

/** Whether a `.groundwork` has anything of a Compose project. */
export function holdsProjects(store: string): boolean {
  const isOfProject = (name: string) => name !== SPARE_DATA_FOLDER && !name.startsWith(".");
  return existsSync(store) && readdirSync(store).some(isOfProject);
}

/** Says why the user's data folder cannot be used. Only a real write shows what a sandbox refuses. */
export function checkUserFolder(): string | undefined {
  const root = userProjectsFolder();
  try {
    makePrivateFolder(root);
    const isForeign = process.platform !== "win32" && statSync(root).uid !== process.getuid!();
    if (isForeign) return `${root} belongs to another user`;
    rmdirSync(mkdtempSync(join(root, "_probe")));
    return undefined;
  } catch (error) {
    const { code } = error as { code?: string };
    // On a full disk the project's data is still there, and must not be hidden by an empty store.
    if (code === "ENOSPC" || code === "EDQUOT") return undefined;
    return `${root} cannot be written (${code ?? messageOf(error)})`;
  }
}

function hasStartedFrom(folder: string, paths: readonly string[]): boolean {
  return readOrigin(folder).folders.includes(dirname(paths[0]!));
}

/** @param paths The absolute paths of the project's files. */
export function place(name: string, paths: readonly string[]): Placement {
  const store = join(dirname(paths[0]!), PROJECTS_FOLDER);
  const local = relative(".", join(store, name));
  const users = join(userProjectsFolder(), name);
  const isFallback = existsSync(join(store, FALLBACK_FILE));
  // A `.groundwork` may hold only other projects that run beside this one.
  const isUsers = !existsSync(local) && hasStartedFrom(users, paths);
  if (holdsProjects(store) && !isFallback && !isUsers) return { folder: local };

  const obstacle = checkUserFolder();
  if (obstacle !== undefined) return { folder: local, obstacle };
  // A run in a sandbox must not hide the data that the project has outside it.
  return { folder: isFallback && existsSync(local) && !existsSync(users) ? local : users };
}

/** Warns if a project has a folder in `.groundwork`, which hides the one that it has in the user's store. */
export function warnOfHiddenData(
  { folder, obstacle, project }: Placement & { readonly project: { paths: readonly string[] } },
): void {
  const users = join(userProjectsFolder(), basename(folder));
  if (folder === users || obstacle !== undefined || !hasStartedFrom(users, project.paths)) return;
  console.error(
    `Warning: this checkout now uses ${folder}. Its data from ` +
      `before is in ${users}. To return to that, stop the project and delete ${folder}`,
  );
}

/** Makes the store of a project's folder, and says so if that is not the user's. */
export function prepareStore({ folder, obstacle }: Placement): void {
  const store = dirname(folder);
  if (store === userProjectsFolder()) return;
  makeIgnoredFolder(store);
  if (obstacle === undefined || existsSync(folder)) return;

  writeFileSync(join(store, FALLBACK_FILE), "");
  console.error(
    `${obstacle}, so this checkout has its own data in ${store}. ${HOME_VARIABLE} names another folder.`,
  );
}
