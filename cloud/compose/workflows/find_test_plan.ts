/** Chooses the services for a command that names none: a CI job's, a Compose file's or a dev container's. */
import { relative } from "node:path";
import process from "node:process";
import { ComposeError, leniently } from "../../compose_file/compose_error.ts";
import type { Project } from "../../compose_file/project.ts";
import type { Probe } from "../declared_ports.ts";
import { probePort } from "../../host/probe_port.ts";
import { planProject, readFiles, type TestPlan } from "../for_tests.ts";
import type { Server } from "../planned.ts";
import { isAboutTests } from "./_commands.ts";
import { findElsewhere, findVariants } from "./_compose_files.ts";
import { readDevSetUp } from "./dev_container.ts";
import { type DevContainer, findDevContainers } from "./find_dev_containers.ts";
import { findJob, type FindOptions, findRemoteJob, type FoundJob } from "./find_job.ts";
import { variablesOfJob, withUnlisted } from "./job_variables.ts";
import { emptyPlan, planJob, type SourceOptions } from "./_plan_job.ts";

/** Reads one place in which a project may declare services. Its plan may lack servers. */
type Source = () => Promise<TestPlan>;

/** Options of {@linkcode findTestPlan}. */
export interface FindPlanOptions extends Pick<FindOptions, "matrix"> {
  readonly jobName?: string | undefined;
  readonly allowShell: boolean;
  readonly probe?: Probe;
  /** Tells whether the caller knows services by itself. If no file has a server, it then gets a plan without any. */
  readonly hasFallback?: () => boolean;
}

async function planDevContainer(
  container: DevContainer,
  { allowShell, probe }: SourceOptions,
): Promise<TestPlan> {
  const project = readFiles({ files: container.composeFiles });
  const setUp = readDevSetUp(container, project);
  const { services, hosts, unknown, variables } = setUp;
  if (services.length === 0) return emptyPlan();

  // Outside the container, settings name a published port. Inside it, localhost has the usual one.
  const inside = new Set<string>();
  const isInside = ({ name, port }: Server): boolean => {
    if (!port || name === hosts["localhost"]) inside.add(name);
    return inside.has(name);
  };
  const plan = await planProject(project, {
    services,
    allowShell,
    withoutDependencies: true,
    mayBeSkipped: true,
    placement: { probe, isInside },
    setNames: Object.keys(variables),
  });

  const ports = withUnlisted(setUp, plan.ports);
  const omissions = [
    `Using the services and variables of the dev container in ${container.file}.`,
    ...unknown.length > 0 ? [`not set, since they have no value here: ${unknown.join(", ")}`] : [],
    ...plan.omissions,
  ];
  return {
    ...plan,
    ports,
    omissions,
    variablesFor: (running) => variablesOfJob(setUp, ports, running),
  };
}

async function planCompose(
  project: Project,
  { allowShell, probe }: SourceOptions,
): Promise<TestPlan> {
  const plan = await planProject(project, { allowShell, mayBeSkipped: true, placement: { probe } });
  const files = project.paths.map((path) => relative(".", path)).join(" and ");
  return { ...plan, omissions: [`Using the services of ${files}.`, ...plan.omissions] };
}

function readNearest(): Project | undefined {
  try {
    return readFiles({});
  } catch (error) {
    if (error instanceof ComposeError && error.code === "not_found") return undefined;
    throw error;
  }
}

/** Yields the places beside CI. Each is read only if those before it have no server. */
function* otherSources(command: string, options: SourceOptions): Generator<Source> {
  const ofFiles = (...files: string[]) => () => planCompose(readFiles({ files }), options);
  const ofContainer = (container: DevContainer) => () => planDevContainer(container, options);

  // A file that Compose is told to use comes before any guess.
  const isTest = isAboutTests(command) && !process.env["COMPOSE_FILE"];
  const forTests = isTest ? findVariants(["test", "tests", "testing"]) : [];
  yield* forTests.map((file) => ofFiles(file));

  const nearest = readNearest();
  if (nearest !== undefined) {
    // A file for tests that has no server of its own changes those of the usual one.
    const usual = relative(".", nearest.paths[0]!);
    yield* forTests.map((file) => ofFiles(usual, file));

    // A dev container that builds on the usual file adds the variables to it.
    const containers = leniently(findDevContainers) ?? [];
    yield* containers.filter(({ composeFiles }) => composeFiles.includes(usual)).map(ofContainer);
    yield () => planCompose(nearest, options);
  }

  yield* findDevContainers().map(ofContainer);
  yield* findVariants(["dev", "development", "local"]).map((file) => ofFiles(file));
  yield* findElsewhere(command).map((files) => ofFiles(...files));
}

function skipsOf({ skipped }: TestPlan): string[] {
  return skipped.length > 0 ? [`skipped ${skipped.join(", ")}`] : [];
}

/** Says why a job is of no use, and how it could be. */
function describeUnused({ id, file, services }: FoundJob, plan: TestPlan): string {
  const skips = skipsOf(plan).join("; ");
  const [name] = Object.keys(services);
  const advice = skips.includes("--treat-as")
    ? ""
    : `. To run a service as an image that groundwork knows, add --treat-as ${name}=IMAGE`;
  return `the job ${id} in ${file} has no service that can run here: ${skips}${advice}`;
}

/**
 * Reads the first services that can run here among those of the CI job that a command belongs to, of a
 * Compose file, and of a dev container. The first of the plan's omissions says which. Returns
 * `undefined` if the project has none of those.
 *
 * @param command A line for a shell.
 * @throws {ComposeError} For a mistake in a file, or if no service can run.
 */
export async function findTestPlan(
  command: string,
  { jobName, matrix = {}, allowShell, probe = probePort, hasFallback }: FindPlanOptions,
): Promise<TestPlan | undefined> {
  const options = { allowShell, probe };
  const unused: string[] = [];
  const job = await findJob(".", command, { name: jobName, matrix });
  if (job !== undefined) {
    const plan = await planJob(job, options);
    if (plan.servers.length > 0) return plan;
    plan[Symbol.dispose]();
    unused.push(describeUnused(job, plan));
  }

  const skipped = new Set<string>();
  const isJobChosen = jobName !== undefined || Object.keys(matrix).length > 0;
  for (const source of isJobChosen ? [] : otherSources(command, options)) {
    const plan = await source().catch((cause) => {
      if (!(cause instanceof ComposeError) || unused.length === 0) throw cause;
      throw new ComposeError(cause.code, `${cause.message}\nThat file was read since ${unused}`, {
        cause,
      });
    });
    const omissions = plan.omissions.toSpliced(1, 0, ...unused);
    if (plan.servers.length > 0) return { ...plan, omissions };
    plan[Symbol.dispose]();
    for (const line of skipsOf(plan)) skipped.add(line);
  }

  // A job's own services come before a guess, even if they need --treat-as.
  if (job === undefined && hasFallback?.()) return { ...emptyPlan(), omissions: [...skipped] };

  const remote = findRemoteJob(".");
  if (remote !== undefined && job === undefined) {
    throw new ComposeError(
      "not_found",
      `The job ${remote.id} in ${remote.file} calls ${remote.calls}, which is in another ` +
        "repository.",
    );
  }
  const reasons = [...skipped, ...unused];
  if (reasons.length === 0) return undefined;
  throw new ComposeError("unsupported", `Nothing to start: ${reasons.join("; ")}`);
}
