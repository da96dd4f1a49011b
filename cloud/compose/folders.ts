/** Finds the project, and the folder of the stack, that a command means. */
import { existsSync } from "node:fs";
import process from "node:process";
import { basename, dirname, join, relative, resolve } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { ComposeError, leniently } from "../compose_file/compose_error.ts";
import { isInside } from "../compose_file/files.ts";
import { plainName, type Project, readProject, servicesOf } from "../compose_file/project.ts";
import { projectsIn, readOrigin } from "../host/project_index.ts";
import { type Checkout, checkoutAt } from "../stack/checkout.ts";
import { shellWord } from "../stack/program.ts";
import { findRunning, wasKilled } from "../stack/running.ts";
import {
  defaultDataDir,
  findUpwards,
  isProjectFolder,
  LOCK_FILE,
  PROJECTS_FOLDER,
} from "../stack/stack_folder.ts";
import { latestRemovalMs, nothingToUndo } from "../stack/undoable.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import { devContainerNameOf } from "./dev_container_name.ts";
import type { ProjectArguments } from "./options.ts";
import { place } from "./store.ts";
import { type DevContainer, findDevContainers } from "./workflows/find_dev_containers.ts";

const warned = new Set<string>();

/** A command may read the project twice. */
function warn(line: string): void {
  if (!warned.has(line)) console.error(`Warning: ${line}`);
  warned.add(line);
}

/** The project of a command line. */
export interface OpenProject extends Project {
  /** Present if there is no usual Compose file, and the files are those of a dev container. */
  readonly devContainer?: DevContainer | undefined;
}

/** Reads the project that a command line names, with this process's variables. */
export function openProject(options: ProjectArguments): OpenProject {
  let devContainer: DevContainer | undefined;
  const findOtherFiles = () => {
    if (options.folder === undefined) [devContainer] = findDevContainers();
    return devContainer?.composeFiles;
  };

  const project = readProject({ ...options, env: process.env, warn, findOtherFiles });
  return { ...project, name: devContainerNameOf(project) ?? project.name, devContainer };
}

/** Says why nothing runs in a project that its user has not stopped. */
export function warnIfKilled(folder: string): void {
  if (!isProjectFolder(folder) || !wasKilled(folder)) return;
  warn(
    `the services of ${basename(folder)} have ended without being stopped, as by kill -9 or a ` +
      "restart of this machine. They recover their data when they start",
  );
}

/** Returns a project's name with only the characters that Compose keeps. */
export function nameOf({ name }: Project): string {
  return plainName(name) || "default";
}

/** Returns the folder of a project's stack. */
export function folderOf(project: Project): string {
  return place(nameOf(project), project.paths).folder;
}

/** Returns the checkout that has a project's files. */
export function checkoutOfProject(project: Project): Checkout {
  return { ...checkoutAt(dirname(project.paths[0]!), nameOf(project)), isNamed: project.isNamed };
}

/** Returns the options that name the same project. */
export function wordsFor({ files = [], envFiles = [], name, folder }: ProjectArguments): string[] {
  return [
    ...files.flatMap((file) => ["--file", file]),
    ...envFiles.flatMap((file) => ["--env-file", file]),
    ...name === undefined ? [] : ["--project-name", name],
    ...folder === undefined ? [] : ["--project-directory", folder],
  ];
}

/** Returns a command for the same project, which can be pasted. */
export function commandFor(word: string, options: ProjectArguments): string {
  return commandLine([word, ...wordsFor(options)].map(shellWord).join(" "));
}

/** Whether `--project-name` alone leads to a project's first file, whatever variables are set. */
function isFoundByName(project: Project): boolean {
  if (process.env["COMPOSE_FILE"]) return false;
  const name = nameOf(project);
  const other = findOtherProject({ name });
  const found = other === undefined ? leniently(() => openProject({ name })) : readOrigin(other);
  return found?.paths[0] === project.paths[0];
}

/**
 * Returns the `undo` for a project, which can be pasted. It always names the project, since a variable may have
 * chosen that, and `start` may run beside it. A name is better than files, which may be gone by then.
 */
export function undoCommandFor(project: Project, options: ProjectArguments): string {
  const name = nameOf(project);
  const hasFiles = !project.file.isLiteral && project.paths.every((path) => existsSync(path));
  if (!hasFiles) return commandFor("undo", { name });

  const { files: _files, ...others } = options;
  const isNameEnough = project.isNamed && options.folder === undefined && isFoundByName(project);
  const files = isNameEnough ? [] : project.paths.map((path) => relative(".", path));
  return commandFor("undo", { ...others, files, ...project.isNamed && { name } });
}

/** Without `--file`, a stack that runs tells which files it is of, unless those are of another checkout. */
export function withRunningFiles(options: ProjectArguments): ProjectArguments {
  const folder = options.files ? undefined : findProjectFolder(options);
  const running = folder && findRunning(folder);
  const paths = typeof running === "object" ? running.compose!.paths : [];
  if (paths.length === 0 || !paths.every((path) => existsSync(path))) return options;

  // A project that was started with `--file` comes before a dev container.
  const own = leniently(() => openProject(options));
  const isOwn = own?.devContainer === undefined || folderOf(own) === folder;
  if (own && isOwn && dirname(own.paths[0]!) !== dirname(paths[0]!)) return options;

  // A name that the files lead to anyway must not count as one that the user has chosen.
  const found = { ...options, files: paths.map((path) => relative(".", path)) };
  const name = basename(folder!);
  return leniently(() => nameOf(openProject(found))) === name ? found : { ...found, name };
}

/** Returns the folder of the project that `--project-name` alone names, unless the file here is of that project. */
export function findOtherProject(options: ProjectArguments): string | undefined {
  const { name, ...unnamed } = options;
  if (name === undefined || (options.files ?? options.folder) !== undefined) return undefined;
  const [folder] = projectsHere(name);
  const origins = folder === undefined ? [] : readOrigin(folder).folders;
  if (origins.length === 0) return undefined;

  const own = leniently(() => openProject(unnamed));
  const isOwn = own && (nameOf(own) === name || origins.includes(dirname(own.paths[0]!)));
  return isOwn ? undefined : folder;
}

/** Whether there is a Compose file here that has a service of this name. */
export function hasService(name: string): boolean {
  const services = leniently(() => servicesOf(openProject({})).services) ?? [];
  return services.some(({ key }) => key === name);
}

function hasRun(folder: string): boolean {
  return existsSync(join(folder, LOCK_FILE));
}

/** Returns the projects of this name, or else those that have been started in this folder or above it. */
function projectsHere(name: string | undefined): string[] {
  const isWanted = (folder: string) => name === undefined || basename(folder) === name;
  const store = findUpwards([PROJECTS_FOLDER]);
  const local = store === undefined ? [] : projectsIn(store).filter(isWanted);
  if (local.some(hasRun)) return local;

  const isHere = (folder: string) =>
    readOrigin(folder).folders.some((origin) => isInside(origin, resolve(".")));
  return projectsIn(userProjectsFolder()).filter(name === undefined ? isHere : isWanted);
}

/** Returns the folder of the project that Compose would choose, or else of one that has run with `--file`. */
export function findProjectFolder(options: ProjectArguments): string | undefined {
  const guesses: string[] = [];
  try {
    const project = openProject(options);
    if (project.devContainer === undefined) return folderOf(project);
    guesses.push(folderOf(project));
  } catch (error) {
    // A stack must be found also while its file has a mistake.
    if (!(error instanceof ComposeError) || options.files !== undefined) throw error;
  }

  const others = projectsHere(options.name).filter((folder) =>
    !guesses.some((guess) => resolve(guess) === resolve(folder))
  );
  const folders = [...guesses, ...others].filter(hasRun);
  const running = folders.filter((folder) => findRunning(folder) !== undefined);
  if (running.length < 2) return running[0] ?? folders[0] ?? guesses[0];
  throw new UsageError(
    `Several projects run (${
      running.map((folder) => basename(folder)).join(", ")
    }): name one with --project-name.`,
  );
}

/** Returns the folder that a command means: of the stack that runs or has run, be it of `start` or of `up`. */
export function findStackFolder(options: ProjectArguments): string {
  if (Object.keys(options).length > 0) {
    return findProjectFolder(options) ?? folderOf(openProject(options));
  }
  const own = defaultDataDir();
  if (findRunning(own) !== undefined) return own;
  const folders = [findProjectFolder(options) ?? own, own];
  return folders.find(hasRun) ?? folders[0]!;
}

/**
 * Returns the folder that `undo` means without options: of the project or of `start`, whichever has lost data last.
 *
 * @throws {Error} If there is neither.
 */
export function findUndoFolder(): string {
  const own = defaultDataDir();
  const ownMs = latestRemovalMs(resolve(own), undefined);
  const project = findProjectFolder({});
  if (project !== undefined) {
    return ownMs > latestRemovalMs(dirname(project), basename(project)) ? own : project;
  }

  if (ownMs > 0 || hasRun(own)) return own;
  throw nothingToUndo(
    "no Compose file or stack has run in this folder. Run undo in the project's folder, or add " +
      "--project-name or --data",
  );
}
