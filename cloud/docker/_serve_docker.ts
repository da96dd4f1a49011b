/** A temporary host with all that stands in for Docker: the Engine API, `docker` and `docker-compose`. */
import { join } from "node:path";
import { type FolderOptions, openFolderHost } from "../host/folder_servers.ts";
import type { HostOptions } from "../host/host.ts";
import { serveProjects } from "../host/serve_projects.ts";
import { variablesOf } from "./_address.ts";
import { writePrograms } from "./programs.ts";
import { serveApi } from "./_serve_api.ts";

/** How clients find a daemon. */
export interface DockerAddress {
  /** The folder that has `docker` and `docker-compose`. */
  readonly programs: string;
  /** The variables for clients, without `PATH`. */
  readonly env: Readonly<Record<string, string>>;
}

/** A URL, so that a daemon without installed programs loads none of it. */
const FOR_DOCKER = new URL("../installed/for_docker.ts", import.meta.url);

/**
 * Starts a daemon in this process. Its socket, programs and data are in a private folder, which the caller deletes.
 *
 * @param warn Takes lines for the user, such as the name of an image that we lack.
 */
export async function serveDocker(
  folder: string,
  warn: (line: string) => void,
  gatekeeper?: HostOptions["gatekeeper"],
): Promise<DockerAddress & AsyncDisposable> {
  await using resources = new AsyncDisposableStack();
  const findInstalled: FolderOptions["findInstalled"] = async (spec) =>
    (await import(FOR_DOCKER.href)).findInstalledService(spec, warn);
  const dataDir = join(folder, "data");
  const host = resources.use(
    await openFolderHost({ dataDir, isTemporary: true, gatekeeper, findInstalled }),
  );
  const projects = await serveProjects(host);
  resources.defer(() => projects.close());
  const { address } = resources.use(await serveApi(host, folder, warn));

  const programs = join(folder, "bin");
  writePrograms(programs, address, projects.env);
  const held = resources.move();
  return {
    programs,
    env: { ...projects.env, ...variablesOf(address) },
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}
