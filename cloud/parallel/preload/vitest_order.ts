/** Keeps a Vitest whose configuration orders the files to one worker. Workers are not told of that order. */
import { type Lifting, staySerial } from "./runner.ts";

const OWN_SEQUENCERS = ["BaseSequencer", "RandomSequencer"];

interface Config {
  readonly sequence?: { readonly sequencer?: { name: string }; readonly groupOrder?: number };
  readonly poolOptions?: Record<string, object | undefined>;
}

/** The instance that runs all projects. */
interface Vitest {
  readonly config: Config;
  readonly projects: readonly Project[];
}

interface Project {
  readonly config: Config;
  readonly vitest?: Vitest;
  /** The same, before version 3. */
  readonly ctx?: Vitest;
}

/** Returns the name of the setting that orders the files of some projects, if there is one. */
function findOrder({ config }: Vitest, projects: readonly Project[]): string | undefined {
  const sequencer = config.sequence?.sequencer;
  if (sequencer !== undefined && !OWN_SEQUENCERS.includes(sequencer.name)) return "sequencer";

  const groups = new Set(projects.map(({ config }) => config.sequence?.groupOrder ?? 0));
  return groups.size > 1 ? "groupOrder" : undefined;
}

/** Vitest makes its pools later, from the resolved configuration. */
function useOneWorker(config: Config): void {
  Object.assign(config, { maxWorkers: 1, minWorkers: 1 });
  for (const options of Object.values(config.poolOptions ?? {})) {
    Object.assign(options ?? {}, { maxForks: 1, minForks: 1, maxThreads: 1, minThreads: 1 });
  }
}

/**
 * Limits Vitest to one worker if it has an order to keep.
 *
 * @param project Any of its projects. Other values are ignored.
 * @param running The projects that have files to run. By default, all do.
 * @returns Whether `project` was one.
 */
export function keepOrder(
  project: unknown,
  lifting: Pick<Lifting, "files" | "isolate">,
  running?: readonly Project[],
): boolean {
  const vitest = (project as Project | undefined)?.vitest ?? (project as Project | undefined)?.ctx;
  if (!Array.isArray(vitest?.projects) || vitest.config === undefined) return false;

  const name = findOrder(vitest, running ?? vitest.projects);
  if (name === undefined) return true;

  const setting = `Vitest's sequence.${name}`;
  staySerial(lifting, `${setting} orders the files`);
  lifting.files.record({ type: "order", setting, runner: globalThis.process.pid });
  for (const { config } of [vitest, ...vitest.projects]) useOneWorker(config);
  return true;
}

/** Before version 3, a test file is an array of its project and its path. */
function projectOf(file: unknown): Project | undefined {
  return Array.isArray(file) ? file[0] : (file as { project?: Project } | undefined)?.project;
}

/**
 * Calls {@linkcode keepOrder} before the Vitest of this process runs a file. Its instance is out of reach, but
 * every version begins a run by mapping the files to their paths, and each file has its project.
 */
export function watchOrder(lifting: Lifting): void {
  const { map } = Array.prototype;

  Array.prototype.map = function (this: unknown[], ...args) {
    const project = projectOf(this[0]);
    if (typeof project === "object" && project !== null) {
      const watcher = Array.prototype.map;
      Array.prototype.map = map;
      const projects = Array.from(this, projectOf).filter((project) => project !== undefined);
      if (!keepOrder(project, lifting, projects)) Array.prototype.map = watcher;
    }
    return map.apply(this, args);
  } as typeof map;
}
