/** Projects: the owners of applications and volumes. None may take another's, so a service whose name is taken gets a prefix. */
import { PlatformError } from "../platform_error.ts";
import type { Deployment } from "../spec.ts";
import { type Action, NODE_LEVEL, put, type Release, type Replica, type State } from "./state.ts";

/** In a stored release without a project, the note may be the Compose file's `name`. */
const NAME_IN_NOTE = /^(?!restart$)[\w-]+$/;

/** Returns the project of an application, or the empty string. */
export function projectOf(state: State, name: string): string {
  const app = state.apps.get(name);
  if (app === undefined) return "";
  const project = state.release(name, app.release || app.lastRelease)?.project;
  if (project !== undefined) return project;
  return state.releasesOf(name).find(({ note }) => NAME_IN_NOTE.test(note))?.note.toLowerCase() ??
    "";
}

/** Returns the actions that note an application's project on the volumes of its replicas, which outlive it. */
export function markVolumes(state: State, app: string, replicas: readonly Replica[]): Action[] {
  const names = new Set(replicas.flatMap(({ node, volumes }) => node ? volumes : []));
  const project = names.size > 0 ? projectOf(state, app) : "";
  return [...names].flatMap((name) => {
    const volume = state.volumes.get(name);
    if (!project || !volume || volume.project === project) return [];
    return { changes: [put("volumes", name, { ...volume, project })] };
  });
}

/** Returns the project of an application or a volume; nothing if there is none of that name. */
function ownerOf(state: State, kind: "app" | "volume", name: string): string | undefined {
  if (kind === "app") return state.apps.has(name) ? projectOf(state, name) : undefined;
  const user = state.apps.values().find((app) =>
    state.release(app.name, app.release)?.settings.volumes.some((volume) => volume.name === name)
  );
  if (user) return projectOf(state, user.name);
  return state.volumes.has(name) ? state.volumes.get(name)!.project ?? "" : undefined;
}

/**
 * Gives the services of one project their names in the cluster. What the project has keeps its name. If another
 * project has any of the plain names, all that is new gets a prefix: `staging-web`, and `staging_data` for a volume.
 */
export function nameServices(state: State, deployments: readonly Deployment[]): Deployment[] {
  return deployments.map((deployment) => {
    const project = deployment.project?.toLowerCase();
    if (!project || !deployment.networks || deployment.takeOver) return deployment;
    const prefix = project.replace(/[^a-z\d]+/g, "-").replace(/^(?![a-z])/, "p");
    const prefixed = (kind: "app" | "volume", name: string) =>
      `${prefix}${kind === "app" ? "-" : "_"}${name}`;
    const isContested = (kind: "app" | "volume", name: string) =>
      (ownerOf(state, kind, name) || project) !== project ||
      ownerOf(state, kind, prefixed(kind, name)) === project;
    const isApart = deployments.some(({ name, volumes = [] }) =>
      isContested("app", name) || volumes.some((it) => !it.alias && isContested("volume", it.name))
    );
    const nameOf = (kind: "app" | "volume", name: string) =>
      isApart && ownerOf(state, kind, name) !== project ? prefixed(kind, name) : name;
    const volumes = deployment.volumes?.map(({ alias, ...volume }) => {
      const name = alias ? volume.name : nameOf("volume", volume.name);
      return name === volume.name ? volume : { ...volume, name, alias: volume.name };
    });
    const dependsOn = deployment.dependsOn?.map((name) => nameOf("app", name));
    const name = nameOf("app", deployment.name);
    return { ...deployment, name, ...volumes && { volumes }, ...dependsOn && { dependsOn } };
  });
}

/**
 * Refuses what a node below `NODE_LEVEL` would get wrong: it ignores these settings, and gives a
 * name to whoever asks.
 */
export function checkLevel(state: State, { app, settings, networks = {} }: Release): void {
  const old = state.nodes.values().find(({ level = 1 }) => level < NODE_LEVEL);
  const hasOtherName = Object.values(networks).flat().some((name) => name !== app);
  if (!old || !(hasOtherName || settings.mounts || settings.container || settings.udpPorts)) return;
  throw new PlatformError(
    "unsupported",
    `Cannot deploy ${app}: ${old.name} runs a version without mounts, UDP ports, settings of containers ` +
      "and names within a project. Upgrade or remove it first",
  );
}

/** Returns what a release would get that exists already, each with its project. */
function claimsOf(state: State, { app, settings }: Release): [what: string, owner: string][] {
  const claims: [string, string][] = [], existing = state.apps.get(app);
  const own = existing && state.release(app, existing.release)?.settings;
  if (existing && !existing.isRemoved) {
    claims.push([`the application ${app}`, projectOf(state, app)]);
  }
  const isNew = (volume: string) => !own?.volumes.some(({ name }) => name === volume);
  const volumes = settings.volumes.map(({ name }) => name).filter(isNew);
  for (const [name, { project = "" }] of volumes.length > 0 ? state.volumes : []) {
    if (volumes.includes(name.replace(/\.\d+$/, ""))) claims.push([`the volume ${name}`, project]);
  }
  // The proxy prefers a name to a wildcard, so the name would take the wildcard's requests.
  for (const domain of settings.domains.filter((domain) => !own?.domains.includes(domain))) {
    const wildcard = domain.replace(/^[^.]+/, "*");
    for (const { name, release } of state.apps.values()) {
      if (name === app || !state.release(name, release)?.settings.domains.includes(wildcard)) {
        continue;
      }
      const owner = projectOf(state, name);
      if (owner) claims.push([`the domain ${wildcard}`, owner]);
    }
  }
  return claims;
}

/**
 * Returns a sentence for each thing that a release brings into its project.
 *
 * @throws {PlatformError} `in_use` if one belongs to another project, unless it may be taken over.
 */
export function checkProject(state: State, release: Release, mayTakeOver: boolean): string[] {
  const { app, project } = release;
  if (!project) return [];
  return claimsOf(state, release).filter(([, owner]) => owner !== project).map(([what, owner]) => {
    if (!owner) return `The project ${project} adopts ${what}, which had none`;
    if (mayTakeOver) return `The project ${project} takes ${what} from the project ${owner}`;
    throw new PlatformError(
      "in_use",
      `Cannot deploy ${app} of the project ${project}: ${what} belongs to the project ${owner}. ` +
        `Choose another name, deploy with --project ${owner} if it is the same project, or use --take-over`,
    );
  });
}
