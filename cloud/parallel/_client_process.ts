/** Finds the worker behind a connection that has no preload, through Linux's `/proc`. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { basename } from "node:path";
import { SERVER_PORT_VARIABLE } from "../runtime/installed.ts";
import { WORKER_VARIABLE } from "./preload/variables.ts";

/** The columns of `/proc/net/tcp`. */
const COLUMN = { local: 1, remote: 2, inode: 9 } as const;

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

/** A process may end, or belong to another user. */
function orElse<Result>(read: () => Result, fallback: Result): Result {
  try {
    return read();
  } catch {
    return fallback;
  }
}

function readText(path: string): string {
  return orElse(() => readFileSync(path, "utf8"), "");
}

function findSocket(clientPort: number, serverPort: number): string | undefined {
  const portOf = (address = ""): number => parseInt(address.split(":")[1] ?? "", 16);
  const rows = `${readText("/proc/net/tcp")}${readText("/proc/net/tcp6")}`.split("\n");
  const row = rows.map((line) => line.trim().split(/\s+/)).find((columns) =>
    portOf(columns[COLUMN.local]) === clientPort && portOf(columns[COLUMN.remote]) === serverPort
  );
  return row && `socket:[${row[COLUMN.inode]}]`;
}

function findHolder(socket: string): number | undefined {
  // Clients are young processes, which mostly have the highest IDs.
  const pids = readdirSync("/proc").map(Number).filter(Boolean).sort((a, b) => b - a);
  return pids.find((pid) =>
    orElse(() => readdirSync(`/proc/${pid}/fd`), []).some((fd) =>
      orElse(() => readlinkSync(`/proc/${pid}/fd/${fd}`), "") === socket
    )
  );
}

function parentOf(pid: number): number {
  return Number(
    /^PPid:\s*(?<pid>\d+)/m.exec(readText(`/proc/${pid}/status`))?.groups?.["pid"] ?? 0,
  );
}

/** Returns a variable of a process, or of the nearest ancestor that has it. */
function findVariable(start: number, name: string): string | undefined {
  const prefix = `${name}=`;
  for (let pid = start; pid > 1; pid = parentOf(pid)) {
    const variables = readText(`/proc/${pid}/environ`).split("\0");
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
  const socket = findSocket(clientPort, serverPort);
  const holder = socket === undefined ? undefined : findHolder(socket);
  if (holder === undefined) return undefined;

  const worker = findVariable(holder, WORKER_VARIABLE);
  const ownPort = Number(findVariable(holder, SERVER_PORT_VARIABLE)) || undefined;
  const [program = ""] = readText(`/proc/${holder}/cmdline`).split("\0");
  return { pid: holder, name: basename(program), worker, ownPort };
}
