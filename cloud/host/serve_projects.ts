import type { Host } from "./host.ts";
import { formatTemporaryHost, HOST_VARIABLE, ProjectServer } from "./project_channel.ts";
import { Projects } from "./projects.ts";

/** A temporary host's offer to Compose's commands. */
export interface ServedProjects {
  /** The variables with which `groundwork compose` uses the host. */
  readonly env: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

/** Lets other processes run Compose's commands on a temporary host. */
export async function serveProjects(host: Host): Promise<ServedProjects> {
  const server = await ProjectServer.start(new Projects(host));
  return {
    env: {
      [HOST_VARIABLE]: formatTemporaryHost({ ...server.address, folder: host.folders.data.root }),
    },
    close: () => server.close(),
  };
}
