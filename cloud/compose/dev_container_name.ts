/** The name of a project whose file is in `.devcontainer`. Compose would call all of them `devcontainer`. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { plainName, type Project } from "../compose_file/project.ts";
import { readOrigin } from "../host/project_index.ts";
import { checkoutAt, isRelated, realPathOf } from "../stack/checkout.ts";
import { PROJECTS_FOLDER } from "../stack/stack_folder.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";

const FOLDER = ".devcontainer";
const HASH_DIGITS = 6;

function foldersOf(name: string): readonly string[] {
  return readOrigin(join(userProjectsFolder(), name)).folders;
}

/** Returns `REPOSITORY_devcontainer`, or undefined if the project keeps the name that it has. */
export function devContainerNameOf({ name, isNamed, folder, paths }: Project): string | undefined {
  // A repository with several dev containers has a folder for each.
  const top = [folder, dirname(folder)].find((path) => basename(path) === FOLDER);
  if (isNamed || top === undefined) return undefined;

  // A project that already has data under Compose's name keeps that name.
  const own = dirname(paths[0]!);
  const usual = plainName(name) ?? "";
  if (existsSync(join(own, PROJECTS_FOLDER, usual)) || foldersOf(usual).includes(own)) {
    return undefined;
  }

  const plain = plainName(`${basename(dirname(top))}_${usual}`)!;
  const hash = createHash("sha256").update(realPathOf(own)).digest("hex").slice(0, HASH_DIGITS);
  const unique = `${plain}_${hash}`;
  const isOfNamesake = foldersOf(plain).filter((other) => existsSync(other))
    .some((other) => !isRelated(checkoutAt(own, plain), checkoutAt(other, plain)));
  const isTaken = isOfNamesake && !foldersOf(plain).includes(own);
  return isTaken || foldersOf(unique).length > 0 ? unique : plain;
}
