import { userInfo } from "node:os";
import process from "node:process";
import { defined } from "../../_internal/defined.ts";
import { Failure, Unsupported } from "../programs/errors.ts";
import type { Endpoint, Guest } from "../programs/guest.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import { LOCAL_NAMES } from "../host/surroundings.ts";
import { Connections } from "../parallel/preload/connections.ts";
import { RunFolder } from "../parallel/preload/run_folder.ts";
import { WORKER_VARIABLE } from "../parallel/preload/variables.ts";
import type { MachineSettings } from "./machine_settings.ts";

/** These choose the server, so ignoring them would lead to another one. */
const REFUSED_VARIABLES = ["PGSERVICE", "PGHOSTADDR"];

/** @throws {Unsupported} If the environment names a PostgreSQL server in a way that we lack. */
export function refuseOtherServer({ env }: Guest): void {
  const refused = REFUSED_VARIABLES.find((variable) => env[variable]);
  if (refused) throw new Unsupported(refused);
}

function userName(): string | undefined {
  try {
    return userInfo().username;
  } catch {
    // A container may run as a user that has no name.
    return process.env["USER"];
  }
}

/** Returns the port of this machine that an address means. Nothing listens on a socket, so its port counts. */
function localPortOf(
  { services, detours = [] }: MachineSettings,
  host: string | undefined,
  port: number | undefined,
): number | undefined {
  if (port === undefined) throw new Unsupported("a Unix socket");
  if (host === undefined || LOCAL_NAMES.test(host)) {
    const detour = detours.find(({ from }) => from === port);
    return detour === undefined ? port : detour.to;
  }

  const service = services.find(({ hostnames }) => hostnames.includes(host));
  // A real client would use TLS there if it could.
  if (service === undefined) throw new Unsupported(`a connection to another machine (${host})`);
  return port === service.target || port === service.port ? service.port : undefined;
}

/** Returns this machine as a client sees it: all its files and variables, and its own ports. */
export function machineGuest(settings: MachineSettings): Guest {
  const { runFolder } = settings;
  const forks = runFolder === undefined
    ? undefined
    : new Connections(new RunFolder(runFolder), process.env[WORKER_VARIABLE]);

  const resolve = (host: string | undefined, given: number | undefined): Endpoint | undefined => {
    const port = localPortOf(settings, host, given);
    if (port === undefined) return undefined;

    const answer = forks?.answerFor(port) ?? { port };
    if ("refusal" in answer) throw new Failure(answer.refusal);
    return { hostname: HOSTNAME, port: answer.port };
  };
  return {
    isMachine: true,
    env: { ...process.env } as Record<string, string>,
    workingDir: process.cwd(),
    ...defined({ user: userName() }),
    ports: [],
    pathOf: (path) => path,
    resolve,
  };
}
