/** Decides which services of a project or a CI job run here, with which specs, and why the others do not. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ComposeError, forgive } from "../compose_file/compose_error.ts";
import type { Project } from "../compose_file/project.ts";
import type { ServerData } from "../host/container_spec.ts";
import { readServices } from "./compose_service.ts";
import { envHints } from "./_env_hints.ts";
import type { KnownImage } from "./images.ts";
import type { Plan, Planned, Server } from "./planned.ts";
import { type Outcome, Planner, type PlannerOptions, type Skip } from "./_planner.ts";
import type { ComposeSelection } from "./selection.ts";
import {
  readImages,
  type Service,
  type ServiceImage,
  type ServiceSet,
  withdrawGuess,
} from "./service.ts";
import { ServiceGraph } from "./service_graph.ts";
import { readTreatAs, type TreatAs } from "./treat_as.ts";

/** Options of {@linkcode readPlan}. */
export interface PlanOptions extends PlannerOptions, Pick<ComposeSelection, "services"> {
  /** Whether the named services, or all, may be skipped. */
  readonly mayBeSkipped?: boolean;
  /** By default those of the variable. */
  readonly treatAs?: TreatAs;
  /** Throws a {@linkcode ComposeError} for a server that the caller cannot start. */
  readonly checkServer?: (server: Server, plan: Plan) => void | Promise<void>;
}

/** Options of {@linkcode selectServices}. */
export interface SelectOptions extends ComposeSelection {
  /** Whether the named services come without those that they depend on. */
  readonly withoutDependencies?: boolean;
}

/**
 * Returns the services of a project, and which of them are wanted.
 *
 * @throws {ComposeError} If it lacks one that is named.
 */
export function selectServices(project: Project, options: SelectOptions): ServiceSet {
  const { services: named = [], profiles, withoutDependencies } = options;
  const graph = new ServiceGraph(project, profiles);
  const roots = graph.select(named);
  const inactive = (named.length > 0 ? [] : graph.names)
    .map((name) => [name, `needs --profile ${graph.profilesOf(name)[0]}`] as const);

  return {
    services: readServices(project),
    wanted: withoutDependencies ? roots : graph.withDependencies(roots),
    inactive: new Map(inactive),
    files: project.file.files,
  };
}

/**
 * Returns the containers of the wanted services. Mistakes do no harm in a service that is skipped, and a service
 * whose image is only inferred is skipped for any that it has.
 *
 * @throws {ComposeError} For a mistake in a service that would run, or if none would. Also for a service that
 * cannot run, if it is named or another needs it to complete.
 */
export async function readPlan(set: ServiceSet, options: PlanOptions): Promise<Plan> {
  const images = await readImages(set.services, options.treatAs ?? readTreatAs());
  const countKnown = () => [...images.values()].filter(({ known }) => known).length;

  // Others may have linked to a service that is then skipped, or joined its cluster.
  while (true) {
    const knownBefore = countKnown();
    const plan = await draftPlan(set, new Planner(images, options));
    if (countKnown() === knownBefore) await checkPlan(plan, images, options);
    if (countKnown() < knownBefore) continue;

    if (!options.mayBeSkipped) refuseSkipped(options.services ?? [], plan);
    return plan;
  }
}

/** Stops at the first service that cannot start. Inferred ones come first, since they yield to the others. */
async function checkPlan(
  plan: Plan,
  images: Map<Service, ServiceImage>,
  { checkServer }: PlanOptions,
): Promise<void> {
  const services = [...plan.servers, ...plan.jobs]
    .sort((a, b) => Number(b.isImageInferred) - Number(a.isImageInferred));
  for (const planned of services) {
    try {
      refuseIncomplete(planned.service, plan);
      if ("definition" in planned) await checkServer?.(planned as Server, plan);
    } catch (error) {
      return withdrawGuess(images, planned.service, error);
    }
  }
}

function missingAfter(outcome: Outcome | undefined): string[] {
  return outcome && "missing" in outcome && outcome.missing ? [outcome.missing] : [];
}

async function draftPlan(set: ServiceSet, planner: Planner): Promise<Plan> {
  const wanted = new Set(set.wanted);
  const outcomes = new Map<string, Outcome>();
  for (const name of wanted) {
    const service = set.services.find((service) => service.name === name)!;
    if (!/^[\w-][\w.-]*$/.test(name)) {
      service.place.fail("a name has only letters, digits and . _ -");
    }
    const outcome = await planner.read(service);
    outcomes.set(name, outcome);

    const joins = "server" in outcome && outcome.server.spec.server.joins;
    if (joins) wanted.add(joins);
  }

  const servers: Server[] = [];
  const jobs: Planned[] = [];
  const skipped: string[] = [];
  for (const { name } of set.services) {
    const outcome = outcomes.get(name) ?? { reasonToSkip: set.inactive?.get(name) };
    if ("server" in outcome) servers.push(outcome.server);
    else if ("job" in outcome) jobs.push(outcome.job);
    else if (outcome.reasonToSkip) skipped.push(`${name} (${outcome.reasonToSkip})`);
  }

  const skips = [...outcomes].filter((entry): entry is [string, Skip] => "obstacle" in entry[1]);
  return {
    servers,
    jobs,
    skipped,
    obstacles: new Map(skips.map(([name, { obstacle }]) => [name, obstacle!])),
    foreign: skips.filter(([, { isForeign }]) => isForeign).map(([name]) => name),
    missing: [...outcomes.values()].flatMap(missingAfter),
    notes: envHints(set.files, servers),
  };
}

function refuseSkipped(
  named: readonly string[],
  { servers, jobs, skipped, obstacles }: Plan,
): void {
  const name = named.find((name) => obstacles.has(name));
  if (name !== undefined) {
    throw new ComposeError("unsupported", `Cannot start ${name}: ${obstacles.get(name)}`);
  }
  if (servers.length + jobs.length === 0) {
    throw new ComposeError("unsupported", `Nothing to start: skipped ${skipped.join(", ")}`);
  }
}

/** @throws {ComposeError} If a service waits for another to complete, which cannot run. */
export function refuseIncomplete(service: Service, { obstacles }: Plan): void {
  for (const { name, condition, isRequired } of service.dependencies?.() ?? []) {
    const isAwaited = isRequired && condition === "service_completed_successfully";
    if (!isAwaited || !obstacles.has(name)) continue;
    service.place.fail(
      `${service.name} needs ${name} to complete, but ${obstacles.get(name)}. ` +
        `Run that step yourself, and then \`up --no-deps ${service.name}\``,
      "unsupported",
    );
  }
}

/** A project, with the images that its user has chosen for it. */
interface Subject {
  readonly project: Project;
  readonly treatAs: TreatAs;
}

/** Runs a function with a planner whose files are thrown away. */
async function withPlanner<Result>(
  { project, treatAs }: Subject,
  use: (planner: Planner, services: readonly Service[]) => Promise<Result>,
): Promise<Result> {
  const services = readServices(project);
  const images = await readImages(services, treatAs);
  const scratch = mkdtempSync(join(tmpdir(), "groundwork-compose-"));
  try {
    return await use(new Planner(images, { scratch }), services);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Returns the storage of each service that could run, whatever its profile. One with a mistake is left out. */
export function readStorages(subject: Subject): Promise<Map<string, ServerData>> {
  return withPlanner(subject, async (planner, services) => {
    const storages = new Map<string, ServerData>();
    for (const service of services) {
      // After a mistake nobody can tell which data is its own, so none is deleted.
      const storage = await planner.storageOf(service).catch(forgive);
      if (storage !== undefined) storages.set(service.name, storage);
    }
    return storages;
  });
}

/** Returns the image of a service, if a server here stands in for it. */
export async function findKnownImage(
  { project, treatAs }: Subject,
  name: string,
): Promise<KnownImage | undefined> {
  const images = await readImages(readServices(project), treatAs);
  return [...images].find(([service]) => service.name === name)?.[1].known;
}

/** Returns the fate of one service, or nothing if it has a mistake. */
export function findOutcome(subject: Subject, name: string): Promise<Outcome | undefined> {
  return withPlanner(
    subject,
    (planner, services) => planner.read(services.find((one) => one.name === name)!).catch(forgive),
  );
}

/** Returns sentences about the set-up containers among some services that cannot run. */
export function findMissing(subject: Subject, names: readonly string[]): Promise<string[]> {
  return withPlanner(subject, async (planner, services) => {
    const sentences: string[] = [];
    for (const service of services.filter(({ name }) => names.includes(name))) {
      sentences.push(...missingAfter(await planner.read(service).catch(forgive)));
    }
    return sentences;
  });
}

/** Returns the lines that name what is skipped, what differs, and what has no effect. */
export function describeOmissions({ servers, skipped, notes }: Plan, isVerbose = false): string[] {
  const lines = [
    ...skipped.length > 0 ? [`skipped ${skipped.join(", ")}`] : [],
    ...servers.flatMap(({ name, notes }) => notes.map((note) => `${name}: ${note}`)),
    ...notes,
  ];
  const affected = servers.filter(({ unused }) => unused.length > 0);
  const count = affected.flatMap(({ unused }) => unused).length;
  if (isVerbose) {
    lines.push(...affected.map(({ name, unused }) => `no effect in ${name}: ${unused.join(", ")}`));
  } else if (count > 0) {
    const subject = count === 1 ? "1 harmless setting has" : `${count} harmless settings have`;
    lines.push(`${subject} no effect here (see --verbose)`);
  }
  return lines;
}
