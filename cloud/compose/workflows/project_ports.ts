/** The ports that a project's Compose files and CI jobs give to services, whichever of them run. */
import { basename, dirname } from "node:path";
import process from "node:process";
import { leniently } from "../../compose_file/compose_error.ts";
import { COMPOSE_NAMES } from "../../compose_file/files.ts";
import { readProject } from "../../compose_file/project.ts";
import { usualPortOf, type Variables } from "../addresses.ts";
import { readServices } from "../compose_service.ts";
import { type KnownImage, referenceOf } from "../images.ts";
import { readImages, type Service } from "../service.ts";
import { isApplication } from "../test_ports.ts";
import { readTreatAs } from "../treat_as.ts";
import { knownOf } from "./ci_job.ts";
import { findElsewhere } from "./_compose_files.ts";
import { findAllJobs } from "./find_job.ts";
import { servicesOfJob } from "./_job_service.ts";

/** A port of this machine at which a file expects a service. */
export interface ServicePort {
  readonly port: number;
  readonly service: string;
  /** The usual port of its protocol, if the image tells the protocol. */
  readonly usualPort: number | undefined;
  /** Whether `--compose` would serve it. */
  readonly isOfNearest: boolean;
}

export interface ProjectPorts {
  readonly services: readonly ServicePort[];
  /** The variables of the CI jobs and their steps. */
  readonly variables: readonly (readonly [file: string, variables: Variables])[];
}

function portsOf(service: Service, known: KnownImage | undefined, isNearest: boolean) {
  const exposed = known?.image.describe(known.reference).ports ?? [];
  const main =
    usualPortOf(known?.reference.repository ?? referenceOf(service.imageText).repository) ??
      exposed[0];
  const mappings = service.ports().filter(({ protocol }) => protocol !== "udp");
  // A server may listen on another port in its container, and Kafka often does on several.
  const hasMoved = known !== undefined &&
    (main === usualPortOf("kafka") || !mappings.some(({ target }) => target === main));

  const unpublished = main === undefined ? [] : [{ target: main, published: undefined }];
  return (mappings.length > 0 ? mappings : unpublished).map((
    { target, published },
  ): ServicePort => ({
    port: published || target,
    service: service.name,
    usualPort: target === main || exposed.includes(target) ? target : hasMoved ? main : undefined,
    isOfNearest: isNearest && known !== undefined && Boolean(published),
  }));
}

/** A mistake in a file that the run does not use must not stop it. */
function readCompose(files: readonly string[]): Service[] {
  return leniently(() => readServices(readProject({ files, env: process.env }))) ?? [];
}

/** Reads the nearest Compose file, further ones, those of the package's scripts, and all jobs. */
export async function readProjectPorts(composeFiles: readonly string[]): Promise<ProjectPorts> {
  // An override has ports, but no images.
  const bases = composeFiles.filter((file) => COMPOSE_NAMES.includes(basename(file)));
  const layered = composeFiles.flatMap((file) =>
    bases.filter((base) => base !== file && dirname(base) === dirname(file))
      .map((base) => [base, file])
  );
  const sets = [...composeFiles.map((file) => [file]), ...layered, ...findElsewhere("")];

  const nearest = readCompose([]);
  const jobs = findAllJobs(".");
  const services = [
    ...nearest,
    ...sets.flatMap(readCompose),
    ...jobs.flatMap((job) => servicesOfJob({ ...job, unknown: [] }).services),
  ];

  const images = await readImages(services, readTreatAs());
  return {
    services: [...images].filter(([service, { known }]) =>
      known || !isApplication(service, services)
    ).flatMap(([service, { known }]) =>
      leniently(() => portsOf(service, known, nearest.includes(service))) ?? []
    ),
    variables: jobs.flatMap((job) =>
      [job, ...job.steps].map(({ environment }) => [job.file, knownOf(environment)] as const)
    ),
  };
}
