/** Several projects in one run of Vitest or Jest: each has the services of its own global set-up. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { overridingNames } from "../host/variables.ts";
import { PROJECT_VARIABLE } from "../parallel/preload/variables.ts";
import { type Descriptors, envOf, readShared, variablesOf } from "./shared.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

type Env = Record<string, string | undefined>;

/** The project for which a runner calls a global set-up. */
export interface Project {
  /** The same for all set-ups of one project. */
  readonly id: unknown;
  /** Whether the set-up may be that of the whole run, which serves projects without their own. */
  readonly isRoot: boolean;
  /** Gives variables to this project's workers only, and returns the function that takes them back. */
  readonly give?: (env: Env) => () => void;
}

interface VitestProject {
  config: { env?: Env };
  isRootProject?(): boolean;
}

interface JestConfig {
  id?: string;
  globalSetup?: string | null;
  setupFiles?: string[];
}

const JEST_SETUP_FILE = /testing[\\/]jest\.\w+$/;

/** Reads the arguments with which Vitest, Jest or anybody else calls a global set-up. */
export function projectOf([first, second]: readonly unknown[]): Project {
  const vitest = first as Partial<VitestProject> | undefined;
  if (vitest?.config !== undefined) {
    const isRoot = vitest.isRootProject?.() ?? false;
    const own = vitest.config.env ??= {};
    const give = (env: Env) => override(own, { ...env, ...own });
    return { id: vitest.config, isRoot, ...!isRoot && { give } };
  }
  const { id, setupFiles } = second as JestConfig | undefined ?? {};
  if (setupFiles === undefined) return { id: undefined, isRoot: false };
  const isReached = setupFiles.some((path) => JEST_SETUP_FILE.test(path));
  const isRoot = Boolean((first as JestConfig).globalSetup);
  return { id, isRoot, ...isReached && { give: (env: Env) => prependSetupFile(setupFiles, env) } };
}

/** Jest has no variables for one project, and projects share their default `globals`. */
function prependSetupFile(setupFiles: string[], env: Env): () => void {
  const folder = mkdtempSync(join(tmpdir(), "groundwork-jest-"));
  const path = join(folder, "env.cjs");
  writeFileSync(path, `Object.assign(process.env, ${JSON.stringify(env)});\n`);
  setupFiles.unshift(path);
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  // Jest never calls the teardown.
  process.once("exit", remove);
  return () => {
    process.off("exit", remove);
    setupFiles.splice(setupFiles.indexOf(path), 1);
    remove();
  };
}

interface SetUp {
  readonly project: Project;
  readonly servers: Descriptors;
}

interface State {
  setUps: SetUp[];
  /** Takes the variables of all set-ups back. */
  restores: (() => void)[];
}

/** A runner may load this module once for each project. */
const STATE: unique symbol = Symbol.for("groundwork.testing.projects") as never;
const state: State = (globalThis as { [STATE]?: State })[STATE] ??= { setUps: [], restores: [] };

/** @throws {TestServiceError} If a worker could not tell these services from those of an earlier set-up. */
export function refuseOverlap(project: Project, names: readonly string[]): void {
  const isToldApart = ({ isRoot, give }: Project): boolean => isRoot || give !== undefined;
  for (const other of state.setUps) {
    const name = names.find((name) => name in other.servers);
    const isOtherProject = other.project.id !== project.id || project.isRoot;
    if (name === undefined) continue;
    if (isOtherProject && isToldApart(project) && isToldApart(other.project)) continue;
    throw new TestServiceError(
      "failed",
      `Cannot start ${name}: another globalSetup() of this run has started it, and tests could ` +
        "not tell the two apart. Use one set-up for each project of Vitest or Jest; in Jest, " +
        'each also needs "@groundwork/std/testing/jest" in its setupFiles',
    );
  }
}

/** Makes services known to the workers of a project, and returns the function that undoes it. */
export function publish(project: Project, servers: Descriptors): () => void {
  const setUp = { project, servers };
  state.setUps.push(setUp);
  setVariables();
  return () => {
    state.setUps = state.setUps.filter((other) => other !== setUp);
    setVariables();
  };
}

function setVariables(): void {
  for (const restore of state.restores.splice(0).reverse()) restore();
  if (state.setUps.length === 0) return;
  const common: Descriptors = {};
  const own = new Map<unknown, SetUp>();
  for (const setUp of state.setUps) {
    const { project, servers } = setUp;
    // A project's own set-up runs before the root's.
    const earlier = own.get(project.id)?.servers;
    if (project.give) own.set(project.id, { project, servers: { ...servers, ...earlier } });
    // A project without a set-up gets no service of which several projects have their own.
    const isOnly = (name: string): boolean =>
      state.setUps.every((other) => other === setUp || !(name in other.servers));
    const offered = Object.entries(servers).filter(([name]) => project.isRoot || isOnly(name));
    Object.assign(common, Object.fromEntries(offered));
  }
  // Those of an enclosing `groundwork run` stay in reach.
  state.restores.push(override(process.env, envOf({ ...readShared(), ...common })));
  const overriding = state.setUps.flatMap(({ servers }) => overridingNames(variablesOf(servers)));
  state.restores.push(
    override(process.env, Object.fromEntries(overriding.map((name) => [name, ""]))),
  );
  for (const name of overriding) delete process.env[name];
  if (state.setUps.length === 1) return;
  for (const { project, servers } of own.values()) {
    const env = { ...variablesOf(servers), [PROJECT_VARIABLE]: JSON.stringify(servers) };
    state.restores.push(project.give!(env));
  }
}

/** Sets variables, and returns the function that restores them. */
export function override(target: Env, values: Env): () => void {
  const before = Object.keys(values).map((name) => [name, target[name]] as const);
  Object.assign(target, values);
  return () => {
    for (const [name, value] of before) {
      if (value === undefined) delete target[name];
      else target[name] = value;
    }
  };
}
