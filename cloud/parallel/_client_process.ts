/** Finds the worker behind a connection that has no preload, through Linux's `/proc`. */
import { basename } from "node:path";
import { SERVER_PORT_VARIABLE } from "../drivers/installed.ts";
import { findHolder, listSockets, readProc } from "../drivers/socket_owners.ts";
import { WORKER_VARIABLE } from "./preload/variables.ts";

/** The process at the other end of a connection. */
export interface ClientProcess {
  readonly pid: number;
  /** The name of its program. */
  readonly name: string;
  /** The worker that it or one of its ancestors belongs to. */
  readonly worker: string | undefined;
  /** If it belongs to an installed server: the port of that server. */
  readonly ownPort: number | undefined;
}

function parentOf(pid: number): number {
  return Number(
    /^PPid:\s*(?<pid>\d+)/m.exec(readProc(`${pid}/status`))?.groups?.["pid"] ?? 0,
  );
}

/** Returns a variable of a process, or of the nearest ancestor that has it. */
function findVariable(start: number, name: string): string | undefined {
  const prefix = `${name}=`;
  for (let pid = start; pid > 1; pid = parentOf(pid)) {
    const variables = readProc(`${pid}/environ`).split("\0");
    const found = variables.find((variable) => variable.startsWith(prefix));
    if (found !== undefined) return found.slice(prefix.length);
  }
  return undefined;
}

/** Returns `undefined` on other systems, and for a client that has gone or is another user's. */
export function findClientProcess(
  clientPort: number,
  serverPort: number,
): ClientProcess | undefined {
  const socket = listSockets().find(({ localPort, remotePort }) =>
    localPort === clientPort && remotePort === serverPort
  );
  const holder = socket === undefined ? undefined : findHolder(socket);
  if (holder === undefined) return undefined;

  const worker = findVariable(holder, WORKER_VARIABLE);
  const ownPort = Number(findVariable(holder, SERVER_PORT_VARIABLE)) || undefined;
  const [program = ""] = readProc(`${holder}/cmdline`).split("\0");
  return { pid: holder, name: basename(program), worker, ownPort };
}
