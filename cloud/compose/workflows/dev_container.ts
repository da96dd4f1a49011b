/** A dev container that has a Compose file, after the "Dev Container metadata reference" (containers.dev). */
import { basename, join } from "node:path";
import { ComposeError, leniently } from "../../compose_file/compose_error.ts";
import type { Field } from "../../compose_file/field.ts";
import type { Project } from "../../compose_file/project.ts";
import { readEnvironment, readPairs } from "../../compose_file/values.ts";
import { readServices } from "../compose_service.ts";
import { ServiceGraph } from "../service_graph.ts";
import { mappingOf, textsOf, type Variables } from "./ci_job.ts";
import { type DevContainer, evaluate } from "./find_dev_containers.ts";
import type { VariableOwner } from "./job_variables.ts";

/** The things that a command in a dev container would have. */
export interface DevSetUp extends VariableOwner {
  /** The variables that have no value here. */
  readonly unknown: readonly string[];
  /** The services that start beside the one for development, which never does. */
  readonly services: readonly string[];
}

/** Reads the service's variables, then `containerEnv`, then `remoteEnv`, in which `null` removes one. */
function readVariables(
  { config, root }: DevContainer,
  service: Field,
): Pick<DevSetUp, "variables" | "unknown"> {
  const variables: Variables = {};
  const unknown = new Set<string>();
  const set = (name: string, value: string | undefined): void => {
    if (value === undefined) delete variables[name];
    else variables[name] = value;
  };

  // An env file is often one that each developer makes.
  const pairs = leniently(() => readEnvironment(service));
  if (pairs === undefined) unknown.add(`those in the env_file of ${service.key}`);
  for (const { name, read } of pairs ?? readPairs(service.get("environment"))) {
    set(name, leniently(() => read(true)));
    if (leniently(() => read(true) ?? "") === undefined) unknown.add(name);
  }

  for (const key of ["containerEnv", "remoteEnv"]) {
    const containerEnv = { ...variables };
    for (const [name, given] of Object.entries(mappingOf(config[key] ?? undefined))) {
      const value = given === null ? undefined : evaluate(String(given), root, containerEnv);
      set(name, value);
      if (value === undefined && given !== null && name !== "PATH") unknown.add(name);
      else unknown.delete(name);
    }
  }

  // Paths in the container's workspace lead into this folder.
  const [workspace] = textsOf(config["workspaceFolder"])
    .map((path) => path.replace("${localWorkspaceFolderBasename}", basename(root)));
  for (const [name, value] of Object.entries(variables)) {
    if (value.startsWith(`${workspace}/`)) set(name, join(root, value.slice(workspace!.length)));
  }
  return { variables, unknown: [...unknown] };
}

/** @throws {ComposeError} If it names a service that its Compose files lack. */
export function readDevSetUp(
  container: DevContainer,
  project: Project,
  profiles?: readonly string[],
): DevSetUp {
  const { config, file: shown } = container;
  const [own] = textsOf(config["service"]);
  if (own === undefined) {
    throw new ComposeError("invalid_argument", `${shown}: "service" is missing`);
  }

  const graph = new ServiceGraph(project, profiles);
  const named = textsOf(config["runServices"]);
  const roots = [...graph.select([own]), ...graph.select(named)];
  const services = graph.withDependencies(roots).filter((name) => name !== own);

  const all = new Map(readServices(project).map((service) => [service.name, service]));
  const hosts = services.flatMap((name) => all.get(name)!.hostnames().map((host) => [host, name]));
  // With `network_mode: service:db`, the database is at localhost.
  const mode = graph.fieldOf(own).textAt("network_mode");
  const [, shared] = /^service:(.+)/.exec(mode ?? "") ?? [];
  if (shared !== undefined) hosts.push(["localhost", shared], ["127.0.0.1", shared]);

  return {
    services,
    hosts: Object.fromEntries(hosts),
    ...readVariables(container, graph.fieldOf(own)),
  };
}
