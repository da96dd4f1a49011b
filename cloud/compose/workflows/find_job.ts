import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { ComposeError, leniently } from "../../compose_file/compose_error.ts";
import { findUpwards, isFolder } from "../../compose_file/files.ts";
import { shellWord } from "../../stack/program.ts";
import type { Preparation } from "../for_tests.ts";
import { KnownImages } from "../images.ts";
import { readTreatAs } from "../treat_as.ts";
import {
  type CiJob,
  type Environment,
  knownOf,
  type Mapping,
  readYamlFile,
  type Variables,
} from "./ci_job.ts";
import { mentionsAction } from "./_actions.ts";
import { type StepChoice, StepChooser, variablesForChain } from "./_choose_step.ts";
import { isAboutTests } from "./_commands.ts";
import { readGithubJobs } from "./_github.ts";
import { readGitlabJobs } from "./_gitlab.ts";
import { preparationOf } from "./_preparation.ts";
import { bestOf } from "./_rank.ts";
import { kindFinder, type KindOf, kindsOf, lineUpOf, purposeOf, usageOf } from "./_rank_jobs.ts";

const WORKFLOWS = ".github/workflows";
const PIPELINE = ".gitlab-ci.yml";
const MAX_LISTED_ENTRIES = 12;

/** The job that a command belongs to. */
export interface FoundJob extends CiJob {
  /** The root of its repository. */
  readonly root: string;
  readonly choice: StepChoice;
  /** The variables of its tests. */
  readonly variables: Variables;
  /** The variables of its tests and its services whose values only CI knows. */
  readonly unknown: readonly string[];
  /** The number of entries in its matrix. */
  readonly entryCount: number;
  /** The other jobs that suit the command as well, but have another set-up. */
  readonly rivals: readonly string[];
}

/** A job with one entry of its matrix, compared with the command. */
interface Candidate {
  readonly job: CiJob;
  readonly choice: StepChoice;
  readonly environment: Environment;
  /** The kinds of its services that can run here. */
  readonly kinds: readonly string[];
}

/** Options of {@linkcode findJob}. */
export interface FindOptions {
  /** A job's ID, which may follow the name of its file and a colon. */
  readonly name?: string | undefined;
  /** Values that its matrix entry must have. */
  readonly matrix?: Variables | undefined;
}

function listWorkflows(root: string): string[] {
  const names = isFolder(join(root, WORKFLOWS)) ? readdirSync(join(root, WORKFLOWS)).sort() : [];
  return names.filter((name) => /\.ya?ml$/.test(name)).map((name) => `${WORKFLOWS}/${name}`);
}

/**
 * Reads the workflows that have services, start servers in steps, or call others. Only a mistake in
 * the first kind stops a run.
 */
function readWorkflows(root: string): Map<string, Mapping> {
  const workflows = new Map<string, Mapping>();

  for (const file of listWorkflows(root)) {
    const read = () => readYamlFile(join(root, file), file, true);
    // Without its zeros a file in UTF-16 matches too, and so is refused rather than skipped.
    const text = readFileSync(join(root, file), "latin1").replaceAll("\0", "");
    if (text.includes("services")) workflows.set(file, read());
    else if (text.includes(`/${WORKFLOWS}/`) || mentionsAction(text)) {
      workflows.set(file, leniently(read) ?? {});
    }
  }
  return workflows;
}

function findRoot(folder: string): string | undefined {
  return findUpwards(
    folder,
    (path) => isFolder(join(path, WORKFLOWS)) || existsSync(join(path, PIPELINE)),
  );
}

function readJobs(root: string | undefined, chosen: Variables = {}): CiJob[] {
  if (root === undefined) return [];

  const workflows = readWorkflows(root);
  const pipeline = existsSync(join(root, PIPELINE))
    ? readYamlFile(join(root, PIPELINE), PIPELINE)
    : {};
  return [
    ...[...workflows.keys()].flatMap((file) => readGithubJobs(file, { root, workflows, chosen })),
    ...readGitlabJobs(pipeline, PIPELINE, root),
  ];
}

/** Returns a job's name for `--job`. */
export function fullNameOf({ file, id }: CiJob): string {
  return `${basename(file)}:${id}`;
}

function listChoices(jobs: readonly CiJob[]): string {
  const imagesOf = ({ services }: CiJob) =>
    Object.values(services).map(({ image }) => image).join(", ");
  return jobs.filter((job, at) => at === 0 || fullNameOf(job) !== fullNameOf(jobs[at - 1]!))
    .map((job) => `\n  --job ${shellWord(fullNameOf(job))}  (${imagesOf(job)})`).join("");
}

function listEntries(jobs: readonly CiJob[]): string {
  const lines = jobs.map(({ entry }) =>
    Object.entries(entry).map((pair) => `--matrix ${shellWord(pair.join("="))}`).join(" ")
  );
  return [...new Set(lines)].filter(Boolean).slice(0, MAX_LISTED_ENTRIES)
    .map((line) => `\n  ${line}`).join("");
}

/** Adds the first of the choices that an error lists, as arguments, for `run` to suggest. */
function withChoice(error: ComposeError, choice: readonly string[] | undefined): ComposeError {
  return Object.assign(error, { choice });
}

/** Returns the jobs with services that the options allow. A job that is switched off must be named. */
function selectJobs(all: readonly CiJob[], { name, matrix = {} }: FindOptions): CiJob[] {
  const jobs = all.filter(({ services }) => Object.keys(services).length > 0);
  const named = jobs.filter((job) =>
    name === undefined ? !job.isDisabled : name === job.id || name === fullNameOf(job)
  );
  if (name !== undefined && named.length === 0) {
    const choices = jobs.length > 0 ? `. These have some:${listChoices(jobs)}` : "";
    const error = new ComposeError("not_found", `No job "${name}" has services${choices}`);
    throw withChoice(error, jobs[0] && ["--job", fullNameOf(jobs[0])]);
  }

  const wanted = Object.entries(matrix);
  const fitting = named.filter(({ entry }) => wanted.every(([key, value]) => entry[key] === value));
  if (wanted.length > 0 && fitting.length === 0) {
    const values = wanted.map((pair) => pair.join("=")).join(" and ");
    const choices = listEntries(named) && `. Choose one of these:${listEntries(named)}`;
    const message = `No matrix entry with services has ${values}${choices}`;
    const first = named.map(({ entry }) => Object.entries(entry)).find(({ length }) => length > 0);
    const choice = first?.flatMap((pair) => ["--matrix", pair.join("=")]);
    throw withChoice(new ComposeError("not_found", message), choice);
  }
  return fitting;
}

/** The variables of the best step win over those of the other steps that the command runs. */
function environmentOf(job: CiJob, { main, others }: StepChoice): Environment {
  const layers = others.map(variablesForChain);
  return Object.assign({}, ...layers, main?.environment ?? job.environment);
}

/** Returns the best matrix entry of each of the jobs that suit the command best. */
function findBest(candidates: readonly Candidate[], chooser: StepChooser): Candidate[] {
  const entries = [...new Set(candidates.map(({ job }) => fullNameOf(job)))].map((name) =>
    bestOf(candidates.filter(({ job }) => fullNameOf(job) === name), (candidate) => {
      const { job, choice, environment, kinds } = candidate;
      const usage = usageOf(job, kinds, Object.values(environment).join(" "));
      return [...chooser.rankOf(choice.main), ...usage, job.isRoutine, choice.main?.likeness ?? 0];
    })[0]!
  );
  return bestOf(entries, ({ job, choice: { main }, kinds }) => [
    ...chooser.rankOf(main),
    kinds.length > 0,
    main?.isTest ?? false,
    ...purposeOf(job),
    main?.likeness ?? 0,
    isAboutTests(job.id),
  ]);
}

/** @throws {ComposeError} If several could be meant that have different services. */
function chooseAmong(equals: readonly Candidate[], kindOf: KindOf): Candidate {
  const best = bestOf(
    equals,
    ({ job, kinds }) => [kinds.length === Object.keys(job.services).length],
  );
  const lineUps = new Set(best.map(({ job }) => lineUpOf(job, kindOf)));
  if (lineUps.size === 1 || best[0]!.kinds.length === 0) return best[0]!;

  const choices = listChoices(best.map(({ job }) => job));
  const message = `Several jobs have services. Choose one:${choices}`;
  const choice = ["--job", fullNameOf(best[0]!.job)];
  throw withChoice(new ComposeError("invalid_argument", message), choice);
}

/**
 * Returns the CI job with services that a command belongs to, in the repository of a folder.
 *
 * @param command A line for a shell.
 * @throws {ComposeError} If the options fit no job, or if the best jobs have different services.
 */
export async function findJob(
  folder: string,
  command: string,
  options: FindOptions = {},
): Promise<FoundJob | undefined> {
  const root = findRoot(folder);
  const all = readJobs(root, options.matrix);
  const jobs = selectJobs(all, options);
  if (root === undefined || jobs.length === 0) return undefined;

  const treatAs = readTreatAs();
  const kindOf = kindFinder(await KnownImages.load(treatAs), treatAs);
  const chooser = new StepChooser(root, resolve(folder), command);
  const candidates = jobs.map((job) => {
    const choice = chooser.choose(job);
    return { job, choice, environment: environmentOf(job, choice), kinds: kindsOf(job, kindOf) };
  });

  const equals = findBest(candidates, chooser);
  const chosen = chooseAmong(equals, kindOf);
  const { job, choice, environment } = chosen;

  const setUpOf = (one: Candidate) => JSON.stringify([one.job.services, one.environment]);
  const names = Object.keys(environment);
  const unknown = names.filter((name) => environment[name] === undefined);
  return {
    ...job,
    root,
    choice,
    variables: knownOf(environment),
    unknown: [...new Set([...unknown, ...job.unknownOfServices])],
    entryCount: all.filter((other) => fullNameOf(other) === fullNameOf(job)).length,
    rivals: equals.filter((other) => setUpOf(other) !== setUpOf(chosen))
      .map((other) => fullNameOf(other.job)),
  };
}

/** Returns a test job whose services we cannot see, since it calls a workflow of another repository. */
export function findRemoteJob(folder: string): CiJob | undefined {
  return readJobs(findRoot(folder)).find(({ id, calls }) =>
    calls?.startsWith("./") === false && isAboutTests(id)
  );
}

/** Returns all jobs of a folder's repository, except those of the files that cannot be read. */
export function findAllJobs(folder: string): (CiJob & Pick<FoundJob, "root">)[] {
  const root = findRoot(folder);
  if (root === undefined) return [];

  const read = (file: string): Mapping => {
    try {
      return readYamlFile(join(root, file), file, file !== PIPELINE);
    } catch {
      // The run does not depend on this file.
      return {};
    }
  };
  const workflows = new Map(listWorkflows(root).map((file) => [file, read(file)]));
  const repository = { root, workflows, chosen: {} };

  return [
    ...[...workflows.keys()].flatMap((file) =>
      leniently(() => readGithubJobs(file, repository)) ?? []
    ),
    ...leniently(() => readGitlabJobs(read(PIPELINE), PIPELINE, root)) ?? [],
  ].map((job) => ({ ...job, root }));
}

/** Returns what a job with the tests of a command runs before them, whatever its services are. */
export function findPreparation(folder: string, command: string): Preparation | undefined {
  const jobs = findAllJobs(folder).filter(({ isRoutine, isDisabled }) => isRoutine && !isDisabled);
  if (jobs.length === 0) return undefined;

  const chooser = new StepChooser(jobs[0]!.root, resolve(folder), command);
  return jobs.map((job) => ({ jobOptions: [], ...preparationOf(chooser.choose(job), {}) }))
    .find(({ hasCommand, commands }) => hasCommand && commands.length > 0);
}
