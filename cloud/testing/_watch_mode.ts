/** Vitest's watch mode, which sets up only once: a service starts anew when its files have changed. */
import { readdirSync, statSync } from "node:fs";
import { join, sep } from "node:path";
import type { Settings } from "../stack/definition.ts";
import { resolveSettings } from "../stack/resolve_settings.ts";
import type { Wanted } from "./_wanted.ts";

interface VitestProject {
  onTestsRerun(run: () => Promise<void>): void;
  vitest: {
    config: { watch: boolean; forceRerunTriggers: string[] };
    vite: { watcher: { add(paths: string[]): unknown } };
  };
}

/** Prisma and Diesel have a folder for each migration. */
const FOLDER_DEPTH = 2;
/** These only permit reading, and may name the whole project. */
const UNWATCHED_SETTINGS = ["readableFolders", "initMounts"];
const GLOB_CHARACTER = /[()[\]{}!?*+@|]/g;

/** Returns the files and folders from which a service is set up. */
function pathsOf({ definition, options }: Wanted): string[] {
  return Object.entries(resolveSettings(definition, options as Settings))
    .filter(([name]) => definition.settings?.[name]?.isPath && !UNWATCHED_SETTINGS.includes(name))
    .flatMap(([, value]) => typeof value === "object" ? Object.values(value ?? {}) : [value])
    .filter((path) => typeof path === "string");
}

/** Returns a text that changes when a file at or below the path is added, saved or removed. */
function stateOf(path: string, depth = FOLDER_DEPTH): string {
  try {
    const stats = statSync(path);
    if (!stats.isDirectory()) return `${path} ${stats.size} ${stats.ctimeMs}`;
    const names = depth === 0 ? [] : readdirSync(path).filter((name) => !name.startsWith("."));
    return names.map((name) => stateOf(join(path, name), depth - 1)).join("\n");
  } catch {
    // The service's start says why it cannot be read.
    return `${path} is unreadable`;
  }
}

function globsOf(path: string): string[] {
  const literal = path.replaceAll(sep, "/").replace(GLOB_CHARACTER, "\\$&");
  return Array.from({ length: FOLDER_DEPTH + 1 }, (_, depth) => literal + "/*".repeat(depth));
}

/** Whether the first argument of a global set-up is that of Vitest 3 or newer in watch mode. */
export function isWatching(runner: unknown): runner is VitestProject {
  const project = runner as Partial<VitestProject> | undefined;
  return project?.vitest?.config.watch === true && project.onTestsRerun !== undefined;
}

/**
 * Makes a change to the files of a service run the tests again, and restarts the service before that run.
 *
 * @param restart Resolves to whether the service has started.
 */
export function followFiles(
  project: VitestProject,
  wanted: readonly Wanted[],
  restart: (service: Wanted) => Promise<boolean>,
): void {
  for (const service of wanted) {
    const paths = pathsOf(service);
    project.vitest.config.forceRerunTriggers.push(...paths.flatMap(globsOf));
    project.vitest.vite.watcher.add(paths);

    // Nobody knows which files a migration tool reads.
    const isAlwaysStale = typeof (service.options as Settings)["migrations"] === "function";
    const readState = (): string => paths.map((path) => stateOf(path)).join("\n");
    let startedWith: string | undefined = readState();
    const refresh = async (): Promise<void> => {
      const state = readState();
      if (state === startedWith && !isAlwaysStale) return;
      startedWith = await restart(service) ? state : undefined;
    };

    // A key press can ask for a run while a saved file's is being prepared.
    let last = Promise.resolve();
    project.onTestsRerun(() => last = last.then(refresh));
  }
}
