/** Projects: the owners of applications and volumes. They share one set of names, and none may take another's. */
import { PlatformError } from "../platform_error.ts";
import { type Action, put, type Release, type Replica, type State } from "./state.ts";

/** Version 0.1 kept a Compose file's `name` only as the note of its releases. */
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
