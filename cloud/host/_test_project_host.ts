import { OWN_BUILD } from "../stack/other_build.ts";
import { FolderLock } from "../stack/running.ts";
import { ControlServer } from "./_control_server.ts";
import { openFolderHost } from "./folder_servers.ts";
import type { Host } from "./host.ts";
import { ProjectServer } from "./project_channel.ts";
import { Projects } from "./projects.ts";

/** Runs the host of a project in this process, where commands find it as they find one in the background. */
export async function startProjectHost(
  dataDir: string,
  resources: AsyncDisposableStack,
  onStop: () => void = () => {},
): Promise<Host> {
  const lock = resources.use((await FolderLock.take(dataDir))!);
  const host = resources.use(await openFolderHost({ dataDir, isTemporary: false }));
  const refuse = () => Promise.reject(new Error("This host is that of a project"));
  const control = resources.use(
    new ControlServer(host, { backup: refuse, reset: refuse }, onStop),
  );

  const publish = (paths: readonly string[]) =>
    lock.publish({
      pid: Deno.pid,
      build: OWN_BUILD,
      startedAt: "",
      control: control.url,
      token: control.token,
      compose: { paths, services: [], env: {}, host: server.address },
    });
  const server: ProjectServer = await ProjectServer.start(
    new Projects(host, { afterChange: (paths) => Promise.resolve(paths && publish(paths)) }),
  );
  resources.defer(() => server.close());
  publish([]);
  return host;
}
